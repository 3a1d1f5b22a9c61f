# `cmake --install`, with the components `programs`, `development` and `container`. The target `installable` builds all that it needs.
if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()

include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
set(SYNOD_SYSTEMD_UNIT_DIR lib/systemd/system CACHE STRING "Where the systemd units are installed; relative to the prefix, or absolute")
set(templates ${PROJECT_SOURCE_DIR}/scripts/packaging)
set(generated ${PROJECT_BINARY_DIR}/packaging)

set(multiarch "")
if(EXISTS /etc/debian_version)
  set(multiarch ${CMAKE_LIBRARY_ARCHITECTURE})
endif()
install(CODE "
  set(synod_bindir [[${CMAKE_INSTALL_BINDIR}]])
  set(synod_libdir [[${CMAKE_INSTALL_LIBDIR}]])
  set(synod_includedir [[${CMAKE_INSTALL_INCLUDEDIR}]])
  set(synod_datadir [[${CMAKE_INSTALL_DATADIR}]])
  set(synod_sysconfdir [[${CMAKE_INSTALL_SYSCONFDIR}]])
  set(synod_unitdir [[${SYNOD_SYSTEMD_UNIT_DIR}]])
  set(synod_multiarch [[${multiarch}]])
  set(synod_templates [[${templates}]])
  set(synod_version [[${PROJECT_VERSION}]])
  set(synod_absl [[${ABSL}]])
  include([[${CMAKE_CURRENT_LIST_DIR}/install_steps.cmake]] NO_POLICY_SCOPE)"
  ALL_COMPONENTS)

# ---- development ----
add_custom_target(installable)
add_dependencies(installable ${SYNOD_CLIENT_LIBRARIES})
foreach(library ${SYNOD_CLIENT_LIBRARIES})
  string(REGEX REPLACE "^coordinator_" "synod_" name ${library})
  install(CODE "file(INSTALL DESTINATION \"\${synod_full_libdir}\" TYPE FILE RENAME lib${name}.a FILES [[$<TARGET_FILE:${library}>]])"
    COMPONENT development)
endforeach()

# Below include/synod, which is the include path: `coordinator/` is too general a name for the top of /usr/include.
set(headers ${CMAKE_INSTALL_INCLUDEDIR}/synod)
install(DIRECTORY coordinator/client coordinator/recipes DESTINATION ${headers}/coordinator COMPONENT development
  FILES_MATCHING PATTERN "*.h" PATTERN python EXCLUDE)
install(FILES coordinator/access/acl.h coordinator/access/schemes.h coordinator/access/sasl_credential.h
  DESTINATION ${headers}/coordinator/access COMPONENT development)
install(FILES coordinator/tls/settings.h DESTINATION ${headers}/coordinator/tls COMPONENT development)
install(FILES coordinator/base/bytes.h coordinator/base/check.h coordinator/base/error_table.h coordinator/base/ids.h
  coordinator/base/random.h coordinator/base/secret.h coordinator/base/secrets.h
  coordinator/base/status_macros.h coordinator/base/task_scope.h coordinator/base/wire_enum.h
  DESTINATION ${headers}/coordinator/base COMPONENT development)
install(DIRECTORY ${PROJECT_BINARY_DIR}/proto/synod DESTINATION ${headers} COMPONENT development FILES_MATCHING PATTERN "*.pb.h")
install(DIRECTORY proto/synod DESTINATION ${CMAKE_INSTALL_DATADIR}/synod/proto COMPONENT development FILES_MATCHING PATTERN "*.proto")

write_basic_package_version_file(${generated}/SynodConfigVersion.cmake COMPATIBILITY SameMajorVersion)
install(CODE "
  file(INSTALL DESTINATION \"\${synod_full_libdir}/cmake/Synod\" TYPE FILE FILES [[${generated}/SynodConfigVersion.cmake]])
  synod_install_package_files()"
  COMPONENT development)

# ---- programs ----
if(NOT SYNOD_BUILD_PROGRAMS)
  return()
endif()

configure_file(scripts/cluster.sh ${generated}/synod-cluster COPYONLY)
install(TARGETS synod-coordinator synod-broker synod RUNTIME COMPONENT programs)
install(PROGRAMS ${generated}/synod-cluster TYPE BIN COMPONENT programs)
install(CODE "synod_install_services()" COMPONENT programs)
install(DIRECTORY docs/ TYPE DOC COMPONENT programs FILES_MATCHING PATTERN "*.md" PATTERN "*.png")
# The README is the manual's index. Installed, it lies beside the pages.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS README.md)
file(READ README.md index)
string(REPLACE "](docs/" "](" index "${index}")
file(WRITE ${generated}/README.md "${index}")
install(FILES ${generated}/README.md TYPE DOC COMPONENT programs)
install(DIRECTORY ${templates}/helm ${templates}/monitoring DESTINATION ${CMAKE_INSTALL_DATADIR}/synod COMPONENT programs)

set(commands synod synod-coordinator synod-broker synod-cluster)
list(TRANSFORM commands REPLACE "(.+)" "${generated}/man/\\1.1" OUTPUT_VARIABLE manuals)
list(TRANSFORM commands PREPEND ${generated}/completions/ OUTPUT_VARIABLE completions)
file(GLOB generator CONFIGURE_DEPENDS ${templates}/manuals/*.py)
add_custom_command(
  OUTPUT ${manuals} ${completions}
  COMMAND python3 -B ${templates}/manuals/generate.py --version ${PROJECT_VERSION} --output ${generated} --cli $<TARGET_FILE:synod>
          $<TARGET_FILE:synod-coordinator> $<TARGET_FILE:synod-broker> ${generated}/synod-cluster
  DEPENDS ${generator} synod synod-coordinator synod-broker ${generated}/synod-cluster
  COMMENT "Generating man pages and bash completion"
  VERBATIM)
if(SYNOD_SANITIZER)
  add_custom_target(synod_manuals DEPENDS ${manuals} ${completions})
else()
  add_custom_target(synod_manuals ALL DEPENDS ${manuals} ${completions})
endif()
add_dependencies(installable synod_manuals)
install(FILES ${manuals} DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT programs)
install(FILES ${completions} DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions COMPONENT programs)

# ---- container ----
set(container ${CMAKE_INSTALL_DATADIR}/synod/container)
install(DIRECTORY ${templates}/container/ DESTINATION ${container} COMPONENT container
  FILES_MATCHING PATTERN "*.py" PATTERN entrypoint.py EXCLUDE PATTERN __pycache__ EXCLUDE)
install(PROGRAMS ${templates}/container/entrypoint.py DESTINATION ${container} COMPONENT container)
install(FILES ${templates}/compose.yaml DESTINATION ${container} COMPONENT container)
