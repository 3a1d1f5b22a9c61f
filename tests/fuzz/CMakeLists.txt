# Fuzzers of everything that parses bytes of a client, a peer, a file or a znode: targets.h. The folders of corpus/ are the list of them. They
# are one program, built by scripts/fuzz.sh in a tree of its own (build/fuzz) with clang: SYNOD_FUZZ. In every other tree the kept inputs run as
# a test, and what is like them.
option(SYNOD_FUZZ "This tree is for the fuzzers; needs clang" OFF)

set(sources key_store.cc zookeeper_login.cc zookeeper_files.cc zookeeper_peer.cc sasl_message.cc console_batch.cc
  connection.cc kafka.cc kafka_frames.cc kafka_sasl.cc request.cc targets.cc peer_message.cc snapshot.cc commands.cc coordinator_log.cc
  coordinator_file.cc backup_file.cc record_batch.cc partition_log.cc broker_file.cc grpc_session.cc server_message.cc configuration.cc)
# Of some folders one file is wanted. The fuzzers' tree compiles just that; every other tree has built the whole library anyway.
set(wanted coordinator/raft/transport/frame.cc coordinator/raft/transport/message_codec.cc coordinator/server/config/config*.cc
  coordinator/server/config/ineffective_keys.cc coordinator/server/config/server_list.cc coordinator/runtime/program/access_report.cc
  coordinator/runtime/program/config_*.cc coordinator/runtime/program/key_table.cc broker/server/config*.cc broker/server/ensemble_security.cc
  broker/server/ineffective_keys.cc broker/server/listeners.cc broker/server/directory_set.cc broker/server/meta_properties.cc
  broker/frontdoor/frame_reader.cc
  broker/frontdoor/sasl_session.cc broker/group/subscription.cc broker/group/znodes.cc broker/replication/high_watermarks.cc
  broker/replication/quarantine.cc broker/replication/replica_directory.cc broker/tools/console/record_batch.cc broker/tools/console/requests.cc
  broker/group/consumer/records.cc broker/group/pending_offsets.cc broker/slots/slot_lookup.cc broker/transaction/record.cc
  broker/replication/replica_journal.cc tests/sim/ensemble_wire.cc)
if(SYNOD_FUZZ)
  list(TRANSFORM wanted PREPEND ${CMAKE_SOURCE_DIR}/)
  file(GLOB wanted CONFIGURE_DEPENDS ${wanted})
  list(FILTER wanted EXCLUDE REGEX "/config_check.cc$")  # it parses nothing, and needs the listeners
  list(APPEND sources ${wanted})
  set(libraries broker_coordination)
else()
  set(libraries coordinator_server broker_server broker_tools_console sim)
endif()
synod_test_library(fuzz_targets SOURCES ${sources} DEPS ${libraries} coordinator_auth coordinator_frontdoor_zookeeper coordinator_frontdoor_grpc
  coordinator_client coordinator_roster coordinator_storage coordinator_backup coordinator_zkdata sim_disk broker_protocol broker_log broker_cluster
  coordinator_zkobserver broker_tools_client)

if(SYNOD_FUZZ)
  # Everything below the parsers is watched too: that is where a value that they let through does its harm. -w: g++ is whom the warnings
  # are for.
  target_compile_options(synod_flags INTERFACE -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all
    -fno-sanitize=vptr -O1 -w)
  set_target_properties(profile_test PROPERTIES INTERFACE_COMPILE_OPTIONS "")
  target_compile_definitions(synod_flags INTERFACE SYNOD_FUZZ)
  target_link_options(synod_flags INTERFACE -fsanitize=address,undefined)
  add_executable(fuzz main.cc)
  target_link_libraries(fuzz PRIVATE fuzz_targets)
  target_link_options(fuzz PRIVATE -fsanitize=fuzzer)
  return()
endif()

synod_test(fuzz_corpus_test SOURCES corpus_test.cc DEPS fuzz_targets LABELS asan INPUTS tests/fuzz/corpus)
