# The load generator of scripts/bench.sh zookeeper. It shares nothing with the servers that it measures.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
synod_batches(sources zookeeper_load ${sources} ${PROJECT_SOURCE_DIR}/tests/bench/measure.cc)
add_executable(zookeeper_load EXCLUDE_FROM_ALL ${sources})
target_link_libraries(zookeeper_load PRIVATE synod_flags absl::strings absl::str_format OpenSSL::SSL)
