# tests/unit mirrors the source tree. The tests of a library, or of a unit of libraries, are one binary that links it.
find_package(GTest REQUIRED)
find_package(benchmark REQUIRED)
find_package(rapidcheck REQUIRED)
include(functions.cmake)

# What scripts/test.sh runs by default. These suites may use only the groups `build` and `core` of scripts/packages.sh and
# scripts/python.sh. Building and running them must take at most 80 % of the processor time of the first scripts/run.sh.
set(smoke_suites tour_test kazoo kafka_cli kafka_groups kafka_ensemble operations_membership operations_restore operations_broker_recovery
  security_permissions)
set(core_suites sim_test_1 sim_test_2 broker_sim_short raft_test broker_storage_test)

# Where the checkout and the programs are. Nobody else's flags name a folder: the compiler cache serves every checkout.
add_library(test_places STATIC support/places.cc)
target_compile_definitions(test_places PRIVATE SYNOD_SOURCE_DIR="${CMAKE_SOURCE_DIR}" SYNOD_BIN_DIR="${CMAKE_BINARY_DIR}/bin")
target_link_libraries(test_places PUBLIC synod_flags)

# Every program of the thread-sanitized tree gets this object. It is not instrumented itself.
if(SYNOD_SANITIZER STREQUAL "thread")
  add_library(tsan_handoffs OBJECT support/tsan_handoffs.cc)
  foreach(program synod-coordinator synod-broker synod)
    target_link_libraries(${program} PRIVATE tsan_handoffs)
  endforeach()
  synod_test(tsan_test SOURCES unit/support/tsan_test.cc DEPS gRPC::grpc++ absl::synchronization LABELS tsan INPUTS tests/support/tsan.supp)
endif()

# The two programs without their Kafka side, for the suites with the option ENSEMBLE_ONLY. `--long` runs those on the real programs.
if(NOT SYNOD_SANITIZER AND NOT SYNOD_LTO)
  add_executable(synod-coordinator-ensemble-only support/no_kafka_api.cc support/no_schema_decoder.cc)
  target_link_libraries(synod-coordinator-ensemble-only PRIVATE synod_allocator)
  add_executable(synod-ensemble-only support/no_kafka_verbs.cc support/no_schema_decoder.cc)
  foreach(program synod-coordinator synod)
    target_link_libraries(${program}-ensemble-only PRIVATE ${program}_main synod_build_version)
    synod_use_profile(${program}-ensemble-only test)
    set_target_properties(${program}-ensemble-only PROPERTIES OUTPUT_NAME ${program} RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/ensemble-only)
  endforeach()
endif()

# Disks in memory, that fail as disks do.
synod_test_library(sim_disk SOURCES support/sim_file.cc support/memory_snapshot_store.cc DEPS coordinator_storage_files coordinator_interfaces
  OPTIMIZED)

# The ensemble in memory, for the tests of all brokers' folders and the simulator.
synod_test_library(broker_test_support SOURCES support/memory_ensemble.cc support/memory_tree.cc support/state_judge.cc
  DEPS sim_disk broker_cluster coordinator_storage_files OPTIMIZED)

# Brokers that replicate to each other, for the tests of replication and of the handlers of records.
synod_test_library(replica_cluster SOURCES support/replica_cluster.cc DEPS broker_handlers broker_test_support GTest::gtest)

# The unit tests of every library run in release. Those of these libraries, which start threads or are called from several, also run
# with both sanitizers, where searches get a tenth of their seeds; tests/lint checks the list.
set(tsan_libraries base tls client process storage_files net auth audit http transport zkobserver broker_disk)
# The same in `--long` only. The first three run on threads of the libraries above, or of RocksDB. For the tests of the others, the tree would
# have to hold half of the product or more.
set(tsan_long_libraries recipes broker_log storage stores frontdoor_grpc frontdoor_admin broker_tools_console server cli broker_coordination broker_server
  broker_tools_cli)
# CI repeats these with the address and undefined-behaviour sanitizers: they pass buffers between a broker's sockets, threads and disks.
set(lifetimes_libraries net broker_compression broker_log broker_disk)
# `--asan` adds these, and `--long` all others. The sanitized simulators and fuzzers run most of their code.
set(asan_libraries ${lifetimes_libraries} ${tsan_libraries} recipes storage frontdoor_grpc frontdoor_admin broker_tools_console
  broker_transaction broker_node broker_frontdoor broker_peers)
# These take more than a few seconds, so the runner remembers their passes. The others always run.
set(slow_libraries consensus tree statemachine storage service server cli client recipes frontdoor_grpc frontdoor_zookeeper broker_log
  broker_replication broker_handlers broker_controller broker_coordination broker_server)

# Slow tests that CI does not repeat under a sanitizer (`--long` does). Those of the second list are slow for their size, not for their
# threads.
set(not_repeated_address "LogCrash.SyncedEntries*" "Histories/EveryCall.*" "CompactionTest.D4CrashAtEveryStep*"
  "Controller.DeathOfALeaderOfTenThousand*" "Controller.LargeDeletion*" "ClientSessionFlow.ManyRepliesOfLarge*"
  "FaultPlan.FaultsThatAreLeftOut*" "WalCrash.*" "LogCrash.D3D4D5*" "CorruptTruncation.*" "CorruptRead.*" "TransactionModelTest.*"
  "AbortedIndexTest.T2MissingOr*" "InstallingACompaction.B38EveryCall*")
set(not_repeated_thread "LogCrash.*" "WalCrash.*" "Histories/EveryCall.*" "RocksDbSnapshot.APowerCut*" "RocksDbSnapshot.AFlippedBit*"
  "EnsembleTest.ReadsOfAnySize*" "ImageWatcherTest.ConsumersAreLeftOut" "ImageWatcherTest.ReadsManyPartitions*" "LargeDataTest.*"
  "CompactionTest.D4CrashAtEveryStep*" "CorruptTruncation.*" "CorruptRead.*" "TransactionModelTest.*" "AbortedIndexTest.*"
  "InstallingACompaction.*" "Pacing.*" "BatchValidatorTest.B15Decompression*" "MessageCodec.RandomBytes*"
  "SnapshotEnvironment.AWriteOrInstallThatRunsOut*" "RocksDbSnapshot.AnInstallOfWhichACallFails*"
  "SnapshotEnvironment.AFileThatCannotBeOpened*" "TailDamage.*")
list(JOIN not_repeated_${SYNOD_SANITIZER} ":" not_repeated)

# What the tests of a library need besides it.
set(consensus_options INPUTS tests/scenarios/consensus)
set(statemachine_options INPUTS tests/scenarios/statemachine)
set(storage_options DEPS sim_disk)
set(server_options DEPS coordinator_client PROGRAMS synod-coordinator)
set(cli_options DEPS broker_tools_cli)
set(broker_cluster_options INPUTS docs/topics.md docs/reference/topics.md)
set(broker_replication_options DEPS replica_cluster broker_handlers_admin)
set(broker_transaction_options DEPS broker_node)
set(broker_share_options DEPS broker_node SOURCES unit/broker/transaction/transaction_cluster.cc)
set(broker_handlers_options DEPS replica_cluster broker_handlers_admin)
set(broker_node_options INPUTS docs/reference/differences.md)
set(broker_protocol_options INPUTS broker/protocol/messages.txt tests/unit/broker/protocol/recorded)
set(broker_coordination_options DEPS coordinator_server)
set(broker_server_options DEPS coordinator_server PROGRAMS synod-broker)

# A test belongs to the library of its folder, or of the nearest folder above that has one.
file(GLOB_RECURSE tests CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/unit unit/coordinator/*.cc unit/broker/*.cc)
set(libraries)
foreach(test ${tests})
  get_filename_component(folder ${test} DIRECTORY)
  if(NOT IS_DIRECTORY ${PROJECT_SOURCE_DIR}/${folder})
    message(FATAL_ERROR "tests/unit/${folder} mirrors no folder of the source tree; move its tests to the folder of what they test")
  endif()
  set(library "")
  while(folder AND NOT library)
    get_property(library GLOBAL PROPERTY SYNOD_LIBRARY_OF_${folder})
    get_filename_component(folder ${folder} DIRECTORY)
  endwhile()
  list(APPEND libraries ${library})
  list(APPEND tests_of_${library} unit/${test})
endforeach()
list(REMOVE_DUPLICATES libraries)

set(binaries)
foreach(library ${libraries})
  string(REGEX REPLACE "^coordinator_" "" name ${library})
  synod_units_of(unit ${library})
  string(REGEX REPLACE "^coordinator_" "" binary ${unit}_test)
  list(APPEND binaries ${binary})
  list(APPEND options_of_${binary} SOURCES ${tests_of_${library}} DEPS ${unit} ${${name}_options})
  foreach(label lifetimes asan tsan tsan_long)
    if(name IN_LIST ${label}_libraries)
      list(APPEND options_of_${binary} LABELS ${label})
    endif()
  endforeach()
  if(name IN_LIST slow_libraries)
    set(is_slow_${binary} ON)
  endif()
endforeach()
list(REMOVE_DUPLICATES binaries)

# The binary of a library or unit is NAME_test, with broker_ before it for the broker's.
foreach(binary ${binaries})
  set(options ${options_of_${binary}} LABELS asan_long)
  if(is_slow_${binary})
    list(APPEND options COST 30)
  else()
    list(APPEND options LABELS always)
  endif()
  # The sanitized trees of CI would otherwise compile the cluster's metadata for the tests of storage, which do not use it.
  if(binary MATCHES "^broker_(storage|log|disk|compression)_test$")
    list(APPEND options DEPS sim_disk)
  elseif(binary MATCHES "^broker_")
    list(APPEND options DEPS broker_test_support)
  endif()
  if(SYNOD_SANITIZER)
    list(APPEND options SHARE SYNOD_SEARCH_PERCENT=10 GTEST_FILTER=-${not_repeated})
  else()
    list(APPEND options SHARE SYNOD_SEARCH_PERCENT=25)
  endif()
  synod_test(${binary} ${options})
endforeach()
target_sources(storage_test PRIVATE support/fault_file_system.cc)
# It replaces operator new.
target_sources(frontdoor_zookeeper_test PRIVATE support/allocations.cc)

# What tests of several folders share, and its own tests.
synod_test_library(test_support SOURCES support/linearizability.cc DEPS absl::statusor absl::strings OPTIMIZED)
synod_test_library(real_cluster SOURCES support/real_cluster.cc support/server_process.cc DEPS coordinator_client synod_proto test_places)
add_library(wall_clock SHARED support/wall_clock.cc)
add_library(peer_routes SHARED support/peer_routes.cc)
set_target_properties(wall_clock peer_routes PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
add_dependencies(real_cluster wall_clock peer_routes)
synod_test(support_test SOURCES unit/support/linearizability_test.cc DEPS test_support LABELS asan always)

# What other projects compile or include.
set(client_sources coordinator/base coordinator/access coordinator/tls coordinator/client coordinator/recipes proto)

foreach(area lint harness sim exhaustive model integration chaos overload bench interop operations security migration console python fuzz compatibility packaging scripts)
  add_subdirectory(${area})
endforeach()

get_property(registered GLOBAL PROPERTY SYNOD_DEFAULT_SUITES)
foreach(suite ${smoke_suites} ${core_suites})
  # Without units, the unit tests have other names.
  if(NOT suite IN_LIST registered AND SYNOD_UNITS AND NOT SYNOD_SANITIZER AND NOT SYNOD_FUZZ)
    message(FATAL_ERROR "the default run names the suite ${suite}, which does not exist; correct the lists in tests/CMakeLists.txt")
  endif()
endforeach()
