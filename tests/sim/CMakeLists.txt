# The simulator: consensus, node, log, state machine, sessions and service of a whole ensemble in one process, from one seed.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
list(FILTER sources EXCLUDE REGEX "(/main|_test)\\.cc$")
synod_test_library(sim SOURCES ${sources} OPTIMIZED DEPS sim_disk coordinator_service coordinator_storage coordinator_node
  coordinator_statemachine coordinator_watches coordinator_frontdoor_zookeeper coordinator_frontdoor_grpc coordinator_client test_support
  synod_allocator)

# The same for brokers and their clients, on an ensemble.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/brokers/*.cc)
list(FILTER sources EXCLUDE REGEX "_test\\.cc$")
synod_test_library(broker_sim SOURCES ${sources} OPTIMIZED DEPS sim broker_node broker_frontdoor broker_coordination broker_test_support)

# The linker takes each template from the first object that has it. Unoptimized, main.cc would supply std::string to the whole
# simulator, which then takes a third longer. CLI11 throws, so OPTIMIZED is not possible.
add_executable(synod-sim main.cc)
target_link_libraries(synod-sim PRIVATE sim broker_sim synod_flags $<TARGET_NAME_IF_EXISTS:tsan_handoffs>)
synod_use_profile(synod-sim throwing)
set(long_broker_searches *KeepEveryPromise*:*ALinkedCluster*)
# Sanitized, a seed costs some ten times as much: fewer of them find the same kinds of fault there.
if(SYNOD_SANITIZER)
  set(ensemble_seeds ENVIRONMENT SYNOD_SIM_SEEDS=100 SHARE SYNOD_SIM_SEEDS=20 SYNOD_SEARCH_PERCENT=10 GTEST_FILTER=-${not_repeated})
  set(broker_seeds ENVIRONMENT SYNOD_SIM_SEEDS=20 SHARE SYNOD_SIM_SEEDS=6)
else()
  set(ensemble_seeds SHARE SYNOD_SIM_SEEDS=200)
  # CI leaves the two longest searches to broker_sim_short, whose seeds these would repeat.
  set(broker_seeds SHARE SYNOD_SIM_SEEDS=40 GTEST_FILTER=-${long_broker_searches})
endif()
synod_test(sim_test SOURCES sim_test.cc formation_test.cc lineage_test.cc membership_test.cc mirror_test.cc shrink_test.cc DEPS sim OPTIMIZED LABELS asan TIMEOUT 1200 COST 60 SHARDS 2
  PROGRAMS synod-sim ${ensemble_seeds})
synod_test(broker_sim_test SOURCES brokers/broker_sim_test.cc DEPS broker_sim OPTIMIZED LABELS asan TIMEOUT 900 COST 30
  ${broker_seeds})
# The fewest seeds with which the test still requires most kinds of fault to occur.
if(NOT SYNOD_SANITIZER)
  synod_register_test(broker_sim_short COMMAND broker_sim_test PROGRAMS broker_sim_test COST 50
    ENVIRONMENT SYNOD_SIM_SEEDS=20 GTEST_FILTER=${long_broker_searches})
endif()
synod_test(crash_points_test SOURCES crash_points_test.cc DEPS sim OPTIMIZED COST 30
  SHARE SYNOD_SEARCH_PERCENT=25)
