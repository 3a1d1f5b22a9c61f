# Small spaces, searched whole. No sanitized run: the same code runs sanitized in the unit tests, and this many cases would take an hour there.
set(sources small_ensemble.cc corruption_test.cc partition_test.cc ../unit/coordinator/raft/consensus/test_server.cc)
synod_test(exhaustive_test SOURCES ${sources} DEPS coordinator_node coordinator_storage OPTIMIZED COST 60
  SHARE GTEST_FILTER=-*Matrix.*/1:*Matrix.*/3:*Matrix.*/4:*Matrix.*/5:*Matrix.*/6:*AnOddServer*/1)

file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/outages/*.cc)
synod_test(outage_test SOURCES ${sources} DEPS broker_sim OPTIMIZED TIMEOUT 3600 SHARE SYNOD_SEARCH_PERCENT=2)

synod_test(election_search_test SOURCES elections/small_partition.cc elections/election_search_test.cc DEPS broker_sim OPTIMIZED
  SHARE SYNOD_SEARCH_PERCENT=50)
