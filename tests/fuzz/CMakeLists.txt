# Fuzzers of everything that parses bytes of a client, a peer, a file or a znode: targets.h. The folders of corpus/ are the list of them. They
# are one program, built by scripts/fuzz.sh in a tree of its own (build/fuzz) with clang: SYNOD_FUZZ. In every other tree the kept inputs run as
# a test, and what is like them.
option(SYNOD_FUZZ "This tree is for the fuzzers; needs clang" OFF)

set(exposed exposed_targets.cc request.cc connection.cc grpc_session.cc zookeeper_login.cc peer_message.cc
  kafka.cc kafka_frames.cc kafka_sasl.cc sasl_message.cc record_batch.cc partition_log.cc)
synod_test_library(fuzz_exposed_targets SOURCES ${exposed} DEPS coordinator_frontdoor_zookeeper coordinator_frontdoor_grpc coordinator_client
  coordinator_transport broker_access broker_log broker_protocol sim_disk)
file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.cc)
list(REMOVE_ITEM sources ${exposed} only_exposed_targets.cc corpus_test.cc main.cc)
synod_test_library(fuzz_targets SOURCES ${sources}
  DEPS fuzz_exposed_targets coordinator_server coordinator_zkobserver broker_server broker_tools_console broker_tools_backup sim)

if(SYNOD_FUZZ)
  # Everything below the parsers is watched too: that is where a value that they let through does its harm. -w: g++ is whom the warnings
  # are for.
  target_compile_options(synod_flags INTERFACE -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all
    -fno-sanitize=vptr -O1 -w
    # Debian's libraries were built with g++ 12, which names some templates as clang did up to version 17.
    -fclang-abi-compat=17)
  set_target_properties(profile_test PROPERTIES INTERFACE_COMPILE_OPTIONS "")
  target_compile_definitions(synod_flags INTERFACE SYNOD_FUZZ)
  target_link_options(synod_flags INTERFACE -fsanitize=address,undefined)
  add_executable(fuzz main.cc)
  target_link_libraries(fuzz PRIVATE fuzz_targets)
  target_link_options(fuzz PRIVATE -fsanitize=fuzzer)
  if(SYNOD_MOLD)
    # libFuzzer's scan of the coverage counters is most of a short run. On Skylake it is much slower if its jumps cross a 32-byte boundary.
    target_link_options(fuzz PRIVATE -Wl,--section-align=.text=32)
  endif()
  return()
endif()

synod_test(fuzz_corpus_test SOURCES corpus_test.cc DEPS fuzz_targets LABELS asan INPUTS tests/fuzz/corpus
  SHARE SYNOD_SEARCH_PERCENT=25)
if(SYNOD_SANITIZER STREQUAL "address")
  # Of the Kafka listener and the simulator it takes single files, because their libraries depend on most of the project.
  set(parts broker/frontdoor/frame_reader.cc broker/frontdoor/sasl_session.cc broker/group/subscription.cc tests/sim/ensemble_wire.cc)
  list(TRANSFORM parts PREPEND ${PROJECT_SOURCE_DIR}/)
  synod_test(fuzz_exposed_corpus_test SOURCES corpus_test.cc only_exposed_targets.cc ${parts} DEPS fuzz_exposed_targets LABELS lifetimes
    COST 60 INPUTS tests/fuzz/corpus ENVIRONMENT GTEST_FILTER=-Corpora.ThereIsOneOfEachTarget SHARE SYNOD_SEARCH_PERCENT=25)
endif()
