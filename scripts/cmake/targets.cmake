# How a folder becomes a library or a program.

# synod_batches(OUT TARGET SOURCE...): the sources in batches of 64 or less, each a file that includes them. Headers, and what templates
# become, are most of the compiling time, and are paid for once a batch. So names in anonymous namespaces belong to a folder, not to a file.
# Paths are relative to the checkout: the compiler cache then serves other ones too.
option(SYNOD_BATCHES "Sources are compiled in batches" ON)
function(synod_batches out target)
  if(NOT SYNOD_BATCHES)
    set(${out} ${ARGN} PARENT_SCOPE)
    return()
  endif()
  list(LENGTH ARGN count)
  math(EXPR batches "(${count} + 63) / 64")
  set(files)
  while(batches GREATER 0)
    math(EXPR size "(${count} + ${batches} - 1) / ${batches}")
    math(EXPR count "${count} - ${size}")
    list(SUBLIST ARGN ${count} ${size} sources)
    set(text "")
    foreach(source ${sources})
      file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR} ${source})
      string(APPEND text "#include \"${path}\"\n")
    endforeach()
    set(file ${PROJECT_BINARY_DIR}/batches/${target}_${batches}.cc)
    file(CONFIGURE OUTPUT ${file} CONTENT "${text}")
    list(APPEND files ${file})
    math(EXPR batches "${batches} - 1")
  endwhile()
  set(${out} ${files} PARENT_SCOPE)
endfunction()

# synod_targets_of(OUT NAME...): the targets of DEPS. A plain name is a library of the calling part (coordinator or broker), and `proto` is
# the generated gRPC code.
function(synod_targets_of out)
  get_filename_component(part ${CMAKE_CURRENT_SOURCE_DIR} NAME)
  set(targets)
  foreach(name ${ARGN})
    if(name STREQUAL "proto")
      set(name synod_proto)
    elseif(NOT name MATCHES "^(coordinator|broker)_")
      set(name ${part}_${name})
    endif()
    list(APPEND targets ${name})
  endforeach()
  set(${out} ${targets} PARENT_SCOPE)
endfunction()

# synod_folder_sources(OUT FOLDER): the *.cc in FOLDER and below it, but for main.cc and the folders of the libraries that the calling
# CMakeLists.txt declares inside it.
function(synod_folder_sources out folder)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*.cc)
  file(STRINGS ${CMAKE_CURRENT_SOURCE_DIR}/CMakeLists.txt inner REGEX "^synod_library\\([a-z_]+ ${folder}/")
  list(TRANSFORM inner REPLACE "^[^ ]+ ([a-z_/]+).*" "^\\1/")
  foreach(pattern ${inner} "/main\\.cc$")
    list(FILTER sources EXCLUDE REGEX ${pattern})
  endforeach()
  list(TRANSFORM sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  set(${out} ${sources} PARENT_SCOPE)
endfunction()

# synod_library(NAME FOLDER [DEPS ...] [LIBS ...] [PROFILE NAME] [OPTIMIZED FILE...]): the static library PART_NAME. DEPS are the project's
# libraries that it may include; LIBS are anything else. PROFILE is one of profiles.cmake, by default `optimized`. OPTIMIZED names the
# files of a `light` library that must be fast all the same.
function(synod_library name folder)
  cmake_parse_arguments(ARG "" "PROFILE" "DEPS;LIBS;OPTIMIZED" ${ARGN})
  synod_targets_of(name ${name})
  synod_folder_sources(sources ${folder})
  list(TRANSFORM ARG_OPTIMIZED PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/)
  list(REMOVE_ITEM sources "" ${ARG_OPTIMIZED})
  synod_batches(sources ${name} ${sources})
  if(ARG_OPTIMIZED)
    synod_batches(optimized ${name}_optimized ${ARG_OPTIMIZED})
    set_source_files_properties(${optimized} PROPERTIES COMPILE_OPTIONS $<$<AND:$<CONFIG:Release>,$<NOT:$<BOOL:${SYNOD_SANITIZER}>>>:-O2>)
    # First, so that the linker takes their copies of inline functions.
    list(PREPEND sources ${optimized})
  endif()
  add_library(${name} STATIC ${sources})
  synod_targets_of(deps ${ARG_DEPS} coordinator_base)
  list(REMOVE_ITEM deps ${name})
  target_link_libraries(${name} PUBLIC synod_flags ${deps} ${ARG_LIBS})
  if(NOT ARG_PROFILE)
    set(ARG_PROFILE optimized)
  endif()
  synod_use_profile(${name} ${ARG_PROFILE})
  if(SYNOD_SANITIZER STREQUAL "address")
    set_property(SOURCE ${sources} APPEND PROPERTY COMPILE_OPTIONS -fsanitize=null,alignment)
  endif()
  # For the unit tests, whose folders mirror these.
  file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/${folder})
  set_property(GLOBAL PROPERTY SYNOD_LIBRARY_OF_${path} ${name})
endfunction()

# synod_link_time_optimization(PROGRAM LIBRARY...): these libraries are optimized together when the program is linked. Their objects also hold
# ordinary code, which the tests link.
option(SYNOD_LTO "Link-time optimization of the coordinator's request path (g++, release only)" ON)
function(synod_link_time_optimization program)
  if(NOT SYNOD_LTO OR SYNOD_SANITIZER OR NOT CMAKE_BUILD_TYPE STREQUAL "Release" OR NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    return()
  endif()
  foreach(library ${ARGN})
    target_compile_options(${library} PRIVATE -O3 -flto -ffat-lto-objects --param=inline-unit-growth=150)
    target_link_options(${library} INTERFACE $<IF:$<STREQUAL:$<TARGET_PROPERTY:NAME>,${program}>,-flto=auto,-fno-lto>)
  endforeach()
endfunction()

# synod_binary(TARGET NAME [DEPS ...]): the program whose main.cc is in the folder NAME, which is also the name of its library. DEPS are
# further libraries that only main.cc may include.
function(synod_binary target name)
  cmake_parse_arguments(ARG "" "" "DEPS" ${ARGN})
  synod_targets_of(libraries ${ARG_DEPS} ${name})
  add_executable(${target} ${name}/main.cc)
  target_link_libraries(${target} PRIVATE ${libraries} synod_build_version)
  synod_use_profile(${target} optimized)
endfunction()
