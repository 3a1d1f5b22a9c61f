# The version of project() and the commit, as generated sources. Neither is in a header or a compiler flag, so a change recompiles
# one small file.
include_guard(GLOBAL)

# process::kVersion, which the servers report to clients.
set(SYNOD_VERSION_SOURCE ${PROJECT_BINARY_DIR}/version/version.cc)
file(CONFIGURE OUTPUT ${SYNOD_VERSION_SOURCE} CONTENT [[
namespace synod::process {
extern const char* const kVersion = "@PROJECT_VERSION@";
}
]] @ONLY)

# kBuildVersion, for the three programs alone. The commit is looked up in every build; the file is rewritten only when it differs.
set(build_version_source ${PROJECT_BINARY_DIR}/version/build_version.cc)
add_custom_target(synod_find_commit
  COMMAND ${CMAKE_COMMAND} -DSOURCE_DIR=${PROJECT_SOURCE_DIR} -DVERSION=${PROJECT_VERSION} -DOUTPUT=${build_version_source}
          -P ${CMAKE_CURRENT_LIST_DIR}/write_build_version.cmake
  BYPRODUCTS ${build_version_source}
  COMMENT "Looking up the commit"
  VERBATIM)
add_library(synod_build_version OBJECT ${build_version_source})
add_dependencies(synod_build_version synod_find_commit)
