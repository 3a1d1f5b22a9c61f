# One test binary per folder of tests/unit: it mirrors the source tree and links the library of the same name.
find_package(GTest REQUIRED)
find_package(benchmark REQUIRED)
find_package(rapidcheck REQUIRED)
include(functions.cmake)

# Where the checkout and the programs are. Nobody else's flags name a folder: the compiler cache serves every checkout.
add_library(test_places STATIC support/places.cc)
target_compile_definitions(test_places PRIVATE SYNOD_SOURCE_DIR="${CMAKE_SOURCE_DIR}" SYNOD_BIN_DIR="${CMAKE_BINARY_DIR}/bin")
target_link_libraries(test_places PUBLIC synod_flags)

# Disks in memory, that fail as disks do.
synod_test_library(sim_disk SOURCES support/sim_file.cc support/memory_snapshot_store.cc DEPS coordinator_storage_files coordinator_interfaces
  OPTIMIZED)

# The ensemble in memory, for the tests of all brokers' folders and the simulator.
synod_test_library(broker_test_support SOURCES support/memory_ensemble.cc support/memory_tree.cc support/state_judge.cc
  DEPS sim_disk broker_cluster coordinator_storage_files OPTIMIZED)

# CI runs the tests of every folder with the address sanitizer, where searches get a tenth of their seeds. These run in more trees:
# with threads of their own, or called from several
set(tsan_libraries base process storage transport frontdoor_grpc frontdoor_admin http client recipes server broker_coordination broker_server)
# with searches that CI runs in full, or with limits on memory that a sanitizer would distort
set(release_libraries consensus tree storage frontdoor_zookeeper broker_log broker_controller broker_group)
# with tests that take more than 20 s
set(slow_libraries consensus tree statemachine storage service server cli broker_log broker_handlers)

# Slow tests that CI does not repeat under a sanitizer (`--long` does). Those of the first list run in release, and the address sanitizer
# still sees the first of the histories. Those of the second run in release or with the address sanitizer, and are slow for their size,
# not for their threads.
set(not_repeated_address "LogCrash.SyncedEntries*" "Histories/EveryCall.*/1" "Histories/EveryCall.*/3" "Histories/EveryCall.*/4"
  "Histories/EveryCall.*/6" "Controller.DeathOfALeaderOfTenThousand*" "Controller.LargeDeletion*" "ClientSessionFlow.ManyRepliesOfLarge*"
  "FaultPlan.FaultsThatAreLeftOut*")
set(not_repeated_thread "LogCrash.*" "Histories/EveryCall.*" "RocksDbSnapshot.APowerCut*" "RocksDbSnapshot.AFlippedBit*"
  "EnsembleTest.ReadsOfAnySize*" "ImageWatcherTest.ConsumersAreLeftOut" "ImageWatcherTest.ReadsManyPartitions*" "LargeDataTest.*")
list(JOIN not_repeated_${SYNOD_SANITIZER} ":" not_repeated)

# The binary of a library is NAME_test, with broker_ before it for the broker's.
file(GLOB_RECURSE folders CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/unit unit/coordinator/*.cc unit/broker/*.cc)
list(TRANSFORM folders REPLACE "/[^/]*$" "")
list(REMOVE_DUPLICATES folders)
foreach(folder ${folders})
  file(GLOB sources ${CMAKE_CURRENT_SOURCE_DIR}/unit/${folder}/*.cc)
  get_property(library GLOBAL PROPERTY SYNOD_LIBRARY_OF_${folder})
  if(NOT library)
    message(FATAL_ERROR "tests/unit/${folder} does not mirror the folder of a library; move its tests to one that does")
  endif()
  string(REGEX REPLACE "^coordinator_" "" name ${library})
  set(options DEPS ${library} LABELS asan)
  foreach(kind tsan release)
    if(name IN_LIST ${kind}_libraries)
      list(APPEND options LABELS ${kind})
    endif()
  endforeach()
  if(name IN_LIST slow_libraries)
    list(APPEND options COST 30)
  endif()
  if(folder MATCHES "^broker/")
    list(APPEND options DEPS broker_test_support)
  endif()
  if(SYNOD_SANITIZER)
    list(APPEND options SHARE SYNOD_SEARCH_PERCENT=10 GTEST_FILTER=-${not_repeated})
  endif()
  synod_test(${name}_test SOURCES ${sources} ${options})
endforeach()
# Fakes that a folder's tests share with the simulator.
if(TARGET storage_test)
  target_sources(storage_test PRIVATE support/fault_file_system.cc)
  target_link_libraries(storage_test PRIVATE sim_disk)
endif()

# They run whole command lines.
target_link_libraries(cli_test PRIVATE broker_tools_cli)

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
synod_test_library(test_support SOURCES support/linearizability.cc DEPS absl::statusor absl::strings OPTIMIZED)
synod_test_library(real_cluster SOURCES support/real_cluster.cc support/server_process.cc DEPS coordinator_client synod_proto test_places)
add_library(wall_clock SHARED support/wall_clock.cc)
add_library(peer_routes SHARED support/peer_routes.cc)
set_target_properties(wall_clock peer_routes PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
add_dependencies(real_cluster wall_clock peer_routes)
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
add_dependencies(release_tests header_check installable)

foreach(area lint sim exhaustive integration chaos overload bench interop operations security migration console fuzz compatibility packaging scripts)
  add_subdirectory(${area})
endforeach()
