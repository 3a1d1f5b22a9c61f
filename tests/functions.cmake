# How tests are built and registered. scripts/run_tests.py runs what is registered here.

synod_define_profile(test OPTIONS ${SYNOD_UNOPTIMIZED} HEADERS ${SYNOD_COMMON_HEADERS} <filesystem> <fstream> <gmock/gmock.h> <gtest/gtest.h>
  LIBS spdlog::spdlog GTest::gmock)

# What scripts/test.sh builds in each tree.
add_custom_target(release_tests)
add_custom_target(asan_tests)
add_custom_target(tsan_tests)

# All functions here know the same keywords, so that one can pass its arguments on to another. Repeated lists add up.
macro(synod_parse_test_arguments)
  cmake_parse_arguments(ARG "OPTIMIZED;SERVERS;SERIAL" "SHARDS;TIMEOUT;COST" "SOURCES;DEPS;COMMAND;LABELS;ENVIRONMENT;SHARE" ${ARGV})
endmacro()

# The three functions below take SOURCES, DEPS, and OPTIMIZED for code that is itself what takes the time when it runs.
function(synod_test_sources target scope)
  synod_parse_test_arguments(${ARGN})
  list(TRANSFORM ARG_SOURCES PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/ REGEX "^[^/]")
  synod_batches(sources ${target} ${ARG_SOURCES})
  target_sources(${target} PRIVATE ${sources})
  target_link_libraries(${target} ${scope} ${ARG_DEPS} synod_flags)
  if(ARG_OPTIMIZED)
    synod_use_profile(${target} optimized)
  else()
    synod_use_profile(${target} test)
  endif()
endfunction()

# synod_test_library(NAME SOURCES ... [DEPS ...] [OPTIMIZED]): code that several tests share.
function(synod_test_library name)
  add_library(${name} STATIC)
  synod_test_sources(${name} PUBLIC ${ARGN})
endfunction()

# synod_test_program(NAME SOURCES ... [DEPS ...] [OPTIMIZED]): a program that tests start.
function(synod_test_program name)
  add_executable(${name})
  synod_test_sources(${name} PRIVATE ${ARGN})
  add_dependencies(release_tests ${name})
endfunction()

# Options of synod_test and synod_script_test:
#   LABELS       release, asan, tsan: the trees in which CI runs it. `--quick` and `--long` run it in release in any case.
#                full: `--quick` excludes it.
#   SERVERS      it starts servers and mostly waits for them. It gets a network namespace, and runs beside other suites.
#   SERIAL       it needs the whole machine.
#   TIMEOUT      seconds after which it counts as hung. Default 600, or 900 with a sanitizer. A suite that only computes gets 1,200
#                more, because it gets little processor time while the suites with servers run.
#   COST         roughly its seconds, if they are 20 or more. The longest suites start first.
#   ENVIRONMENT  NAME=VALUE...
#   SHARE        NAME=VALUE... that shorten a search for CI. `scripts/test.sh --long` does not set them.
function(synod_register_test name)
  synod_parse_test_arguments(${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 600)
    if(SYNOD_SANITIZER)
      set(ARG_TIMEOUT 900)
    endif()
  endif()
  if(NOT ARG_SERVERS AND NOT ARG_SERIAL)
    math(EXPR ARG_TIMEOUT "${ARG_TIMEOUT} + 1200")
  endif()
  if(NOT ARG_COST)
    set(ARG_COST 0)
  endif()
  add_test(NAME ${name} COMMAND ${ARG_COMMAND})
  if(ARG_SERVERS)
    list(APPEND ARG_LABELS servers)
    # For ctest -j, which has no namespaces.
    set_tests_properties(${name} PROPERTIES RESOURCE_LOCK ports)
  endif()
  list(TRANSFORM ARG_SHARE REPLACE "=" "=set:")
  set_tests_properties(${name} PROPERTIES TIMEOUT ${ARG_TIMEOUT} COST ${ARG_COST} LABELS "${ARG_LABELS}" RUN_SERIAL ${ARG_SERIAL}
    ENVIRONMENT "${ARG_ENVIRONMENT}" ENVIRONMENT_MODIFICATION "${ARG_SHARE}")
endfunction()

# synod_test(NAME SOURCES ... [DEPS ...] [OPTIMIZED] [SHARDS N] [OPTION...]): a GoogleTest binary. LABELS defaults to asan. With SHARDS
# it runs as N processes, each with its part of the tests.
function(synod_test name)
  synod_parse_test_arguments(${ARGN})
  add_executable(${name})
  synod_test_sources(${name} PRIVATE ${ARGN} DEPS test_places GTest::gtest GTest::gmock GTest::gtest_main rapidcheck Threads::Threads)
  if(NOT DEFINED ARG_LABELS)
    set(ARG_LABELS asan)
  endif()
  if(ARG_SHARDS)
    foreach(shard RANGE 1 ${ARG_SHARDS})
      math(EXPR index "${shard} - 1")
      synod_register_test(${name}_${shard} ${ARGN} COMMAND ${name} LABELS ${ARG_LABELS}
        ENVIRONMENT GTEST_TOTAL_SHARDS=${ARG_SHARDS} GTEST_SHARD_INDEX=${index})
    endforeach()
  else()
    synod_register_test(${name} ${ARGN} COMMAND ${name} LABELS ${ARG_LABELS})
  endif()
  list(FILTER ARG_LABELS INCLUDE REGEX "^(release|asan|tsan)$")
  if(NOT ARG_LABELS)
    message(FATAL_ERROR "CI would not run ${name}: give it one of the LABELS release, asan and tsan")
  endif()
  foreach(kind ${ARG_LABELS})
    add_dependencies(${kind}_tests ${name})
  endforeach()
endfunction()

# synod_script_test(NAME COMMAND ... [OPTION...]): any other command, in release; scripts/run_tests.py says what it must print. A Python script, named
# relative to the current folder, is run by Debian's interpreter, which has Debian's modules.
function(synod_script_test name)
  list(TRANSFORM ARGN PREPEND "/usr/bin/python3;-B;${CMAKE_CURRENT_SOURCE_DIR}/" REGEX "^[^/].*\\.py$")
  synod_register_test(${name} COMMAND ${PROJECT_SOURCE_DIR}/tests/support/supervise.py ${ARGN} LABELS script release
    ENVIRONMENT SYNOD_BUILD_DIR=${PROJECT_BINARY_DIR} SYNOD_BIN_DIR=${PROJECT_BINARY_DIR}/bin)
endfunction()
