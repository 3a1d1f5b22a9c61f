# One test binary per folder of tests/unit: it mirrors the source tree and links the library of the same name.
#
# synod_test(NAME SOURCES ... [DEPS ...] [LABELS ...] [TIMEOUT S] [SERIAL] [OPTIMIZED] [SHARDS N] [ENVIRONMENT ...])
#   LABELS   in which sanitized trees scripts/test.sh runs it besides release: asan, tsan. Default asan.
#   TIMEOUT  seconds after which the run counts as hung. Default 300, or 900 with a sanitizer.
#   SERIAL   runs alone: it starts servers or measures time.
#   SHARDS   it runs as N processes, each with its part of the tests.
#   OPTIMIZED  its own code is what takes the time, not what it tests. The others compile in half the time without.
find_package(GTest REQUIRED)
find_package(benchmark REQUIRED)
find_package(rapidcheck REQUIRED)

add_custom_target(asan_tests)
add_custom_target(tsan_tests)

# Where the checkout and the programs are. Nobody else's flags name a folder: the compiler cache serves every checkout.
add_library(test_places STATIC support/places.cc)
target_compile_definitions(test_places PRIVATE SYNOD_SOURCE_DIR="${CMAKE_SOURCE_DIR}" SYNOD_BIN_DIR="${CMAKE_BINARY_DIR}/bin")
target_link_libraries(test_places PUBLIC synod_flags)

function(synod_test name)
  cmake_parse_arguments(ARG "SERIAL;OPTIMIZED" "TIMEOUT;SHARDS" "SOURCES;DEPS;LABELS;ENVIRONMENT" ${ARGN})
  list(TRANSFORM ARG_SOURCES PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/ REGEX "^[^/]")
  synod_batches(sources ${name} ${ARG_SOURCES})
  add_executable(${name} ${sources})
  target_link_libraries(${name} PRIVATE ${ARG_DEPS} test_places synod_flags GTest::gtest GTest::gmock GTest::gtest_main rapidcheck
    Threads::Threads)
  if(NOT ARG_OPTIMIZED)
    target_compile_options(${name} PRIVATE -Og)
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 300)
    if(SYNOD_SANITIZER)
      set(ARG_TIMEOUT 900)
    endif()
  endif()
  if(NOT DEFINED ARG_LABELS)
    set(ARG_LABELS asan)
  endif()
  if(NOT ARG_SHARDS)
    set(ARG_SHARDS 1)
  endif()
  foreach(shard RANGE 1 ${ARG_SHARDS})
    set(test ${name})
    set(environment ${ARG_ENVIRONMENT})
    if(ARG_SHARDS GREATER 1)
      math(EXPR index "${shard} - 1")
      set(test ${name}_${shard})
      list(APPEND environment GTEST_TOTAL_SHARDS=${ARG_SHARDS} GTEST_SHARD_INDEX=${index})
    endif()
    add_test(NAME ${test} COMMAND ${name})
    set_tests_properties(${test} PROPERTIES TIMEOUT ${ARG_TIMEOUT} LABELS "${ARG_LABELS}" ENVIRONMENT "${environment}")
    if(ARG_SERIAL)
      set_tests_properties(${test} PROPERTIES RUN_SERIAL ON)
    endif()
  endforeach()
  foreach(kind asan tsan)
    if(kind IN_LIST ARG_LABELS)
      add_dependencies(${kind}_tests ${name})
    endif()
  endforeach()
endfunction()

# Disks in memory, that fail as disks do.
add_library(sim_disk STATIC support/sim_file.cc support/memory_snapshot_store.cc)
target_link_libraries(sim_disk PUBLIC coordinator_storage_files coordinator_interfaces synod_flags)

# The ensemble in memory, for the tests of all brokers' folders and the simulator.
add_library(broker_test_support STATIC support/memory_ensemble.cc support/memory_tree.cc support/state_judge.cc)
target_link_libraries(broker_test_support PUBLIC sim_disk broker_cluster coordinator_storage_files synod_flags)

# PART is coordinator or broker; the binary of a folder is FOLDER_test, with broker_ before it for the broker's.
function(synod_folder_tests part prefix threaded)
  foreach(folder ${ARGN})
    file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/unit/${part}/${folder}/*.cc)
    if(sources)
      string(REPLACE "/" "_" name ${folder})
      set(labels asan)
      if(folder IN_LIST threaded)
        list(APPEND labels tsan)
      endif()
      set(deps ${part}_${name})
      if(part STREQUAL broker)
        list(APPEND deps broker_test_support)
      endif()
      synod_test(${prefix}${name}_test SOURCES ${sources} DEPS ${deps} LABELS ${labels})
    endif()
  endforeach()
endfunction()
# Before the folders: those with threads of their own, or that are called from several.
synod_folder_tests(coordinator "" "base;process;storage;transport;frontdoor/grpc;frontdoor/admin;client;recipes;server"
  base process access consensus tree sessions watches interfaces statemachine node storage transport service frontdoor/grpc frontdoor/commands
  frontdoor/zookeeper frontdoor/admin client recipes cli server)
synod_folder_tests(broker broker_ "coordination;server"
  model protocol log cluster replication group controller coordination peers handlers frontdoor node server)
# Fakes that a folder's tests share with the simulator.
if(TARGET storage_test)
  target_sources(storage_test PRIVATE support/fault_file_system.cc)
  target_link_libraries(storage_test PRIVATE sim_disk)
endif()

# It replaces operator new.
if(TARGET frontdoor_zookeeper_test)
  target_sources(frontdoor_zookeeper_test PRIVATE support/allocations.cc)
endif()

# Its tests run the program too, and our client against its ports.
if(TARGET server_test)
  add_dependencies(server_test synod-coordinator)
  target_link_libraries(server_test PRIVATE coordinator_client)
endif()
# Against whole servers in the test's process.
foreach(test broker_coordination_test broker_server_test)
  if(TARGET ${test})
    target_link_libraries(${test} PRIVATE coordinator_server)
  endif()
endforeach()
if(TARGET synod-broker AND TARGET broker_server_test)
  add_dependencies(broker_server_test synod-broker)
endif()

# What tests of several folders share, and its own tests.
add_library(test_support STATIC support/linearizability.cc)
target_link_libraries(test_support PUBLIC synod_flags absl::statusor absl::strings)
add_library(real_cluster STATIC support/real_cluster.cc support/server_process.cc)
target_link_libraries(real_cluster PUBLIC coordinator_client synod_proto synod_flags PRIVATE test_places)
add_library(wall_clock SHARED support/wall_clock.cc)
set_target_properties(wall_clock PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
add_dependencies(real_cluster wall_clock)
synod_test(support_test SOURCES unit/support/linearizability_test.cc DEPS test_support)

# Every header of the product compiles alone. One with a .cc beside it does: that .cc includes it first (tests/lint checks it). For the others a
# .cc is made.
file(GLOB_RECURSE headers CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/coordinator/*.h ${CMAKE_SOURCE_DIR}/broker/*.h)
set(lone)
foreach(header ${headers})
  string(REGEX REPLACE "\\.h$" ".cc" implementation ${header})
  if(NOT EXISTS ${CMAKE_SOURCE_DIR}/${implementation})
    set(probe ${CMAKE_CURRENT_BINARY_DIR}/header_check/${header}.cc)
    file(CONFIGURE OUTPUT ${probe} CONTENT "#include \"${header}\"\n#include \"${header}\"\n")
    list(APPEND lone ${probe})
  endif()
endforeach()
add_library(header_check OBJECT ${lone})
target_compile_options(header_check PRIVATE -O0 -g0)
target_link_libraries(header_check PRIVATE coordinator_server coordinator_client coordinator_cli broker_server synod_flags)

foreach(area lint sim exhaustive integration chaos overload bench interop fuzz compatibility packaging scripts)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${area}/CMakeLists.txt)
    add_subdirectory(${area})
  endif()
endforeach()
