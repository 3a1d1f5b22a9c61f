# Micro-benchmarks, built on demand (`ninja load_meter_bench`) and run by hand: what they print is measured, never asserted.
add_executable(load_meter_bench EXCLUDE_FROM_ALL load_meter_bench.cc)
target_link_libraries(load_meter_bench PRIVATE coordinator_service synod_flags benchmark::benchmark)

# Starts servers of its own, and kills them: scripts/failover.sh.
if(TARGET synod-coordinator)
  add_executable(failover_bench EXCLUDE_FROM_ALL failover_bench.cc)
  target_link_libraries(failover_bench PRIVATE real_cluster coordinator_client synod_flags)
  add_dependencies(failover_bench synod-coordinator)
endif()

# Load by ZooKeeper's protocol, for Synod and the real one alike: scripts/bench.sh zookeeper.
add_subdirectory(zookeeper)

# The floors of that benchmark.
add_executable(bare_server EXCLUDE_FROM_ALL floor/bare_server.cc measure.cc)
target_link_libraries(bare_server PRIVATE synod_flags absl::strings absl::str_format)

# Load through the client library: scripts/bench.sh etcd.
add_executable(grpc_load EXCLUDE_FROM_ALL grpc_load.cc measure.cc)
target_link_libraries(grpc_load PRIVATE coordinator_client synod_flags)

# Load by Kafka's protocol: scripts/bench.sh kafka.
add_subdirectory(kafka)
add_library(slow_sync MODULE EXCLUDE_FROM_ALL slow_sync.cc)
set_target_properties(slow_sync PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
