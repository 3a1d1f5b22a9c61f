# The load generator of scripts/bench.sh kafka: librdkafka, as applications use it, and raw frames where that would be the bottleneck.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
synod_batches(sources kafka_load ${sources} ${PROJECT_SOURCE_DIR}/tests/bench/measure.cc)
add_executable(kafka_load EXCLUDE_FROM_ALL ${sources})
target_link_libraries(kafka_load PRIVATE broker_protocol synod_flags absl::strings absl::str_format rdkafka Threads::Threads)
