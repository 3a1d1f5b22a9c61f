# Moves from real ZooKeeper servers and back, and links from Apache Kafka and between clusters.
set(with_brokers link link_kafka link_acls link_slow)
set(link_options INPUTS scripts/cluster.sh broker/protocol/messages.txt)
set(link_acls_options ${link_options})
set(link_kafka_options PROGRAMS kafka_driver ${link_options} tests/bench/apache_kafka tests/interop/kafka/java)
set(link_slow_options ${link_options})
synod_script_folder(COST 40 LABELS asan_long INPUTS proto tests/interop/curator)
