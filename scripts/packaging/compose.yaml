# Three coordinators and three brokers on one machine, without security. The ports are published only on loopback.
# Build the image as docs/container.md says, and run: docker compose -f scripts/packaging/compose.yaml up -d
#
#                      From this machine           From another service of this file
#   ZooKeeper clients  localhost:2181, 2182, 2183  coordinator1:2181, coordinator2:2181, coordinator3:2181
#   Kafka clients      localhost:9092, 9093, 9094  broker1:19092, broker2:19092, broker3:19092
#   The console        http://localhost:8080/ui, and on 8081 and 8082
name: synod

x-coordinator: &coordinator
  image: synod
  restart: unless-stopped
  healthcheck:
    test: [CMD, curl, --fail, --silent, "http://127.0.0.1:8080/ready"]
    interval: 5s
    start_period: 1m

x-coordinator-variables: &coordinator-variables
  ZOO_SERVERS: server.1=coordinator1:2888:3888;2181 server.2=coordinator2:2888:3888;2181 server.3=coordinator3:2888:3888;2181

x-broker: &broker
  image: synod
  restart: unless-stopped
  depends_on: [coordinator1, coordinator2, coordinator3]
  healthcheck:
    test: [CMD, curl, --fail, --silent, "http://127.0.0.1:8090/ready"]
    interval: 5s
    start_period: 1m

x-broker-variables: &broker-variables
  KAFKA_ZOOKEEPER_CONNECT: coordinator1:2181,coordinator2:2181,coordinator3:2181
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3

services:
  coordinator1:
    <<: *coordinator
    hostname: coordinator1
    ports: ["127.0.0.1:2181:2181", "127.0.0.1:8080:8080"]
    volumes: ["coordinator1:/var/lib/synod"]
    environment:
      <<: *coordinator-variables
      ZOO_MY_ID: 1
      ZOO_CFG_EXTRA: admin.console.access=write admin.console.kafkaChanges=true admin.console.url=http://localhost:8080

  coordinator2:
    <<: *coordinator
    hostname: coordinator2
    ports: ["127.0.0.1:2182:2181", "127.0.0.1:8081:8080"]
    volumes: ["coordinator2:/var/lib/synod"]
    environment:
      <<: *coordinator-variables
      ZOO_MY_ID: 2
      ZOO_CFG_EXTRA: admin.console.access=write admin.console.kafkaChanges=true admin.console.url=http://localhost:8081

  coordinator3:
    <<: *coordinator
    hostname: coordinator3
    ports: ["127.0.0.1:2183:2181", "127.0.0.1:8082:8080"]
    volumes: ["coordinator3:/var/lib/synod"]
    environment:
      <<: *coordinator-variables
      ZOO_MY_ID: 3
      ZOO_CFG_EXTRA: admin.console.access=write admin.console.kafkaChanges=true admin.console.url=http://localhost:8082

  broker1:
    <<: *broker
    hostname: broker1
    ports: ["127.0.0.1:9092:9092"]
    volumes: ["broker1:/var/lib/synod"]
    environment:
      <<: *broker-variables
      KAFKA_BROKER_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker1:19092,HOST://localhost:9092

  broker2:
    <<: *broker
    hostname: broker2
    ports: ["127.0.0.1:9093:9093"]
    volumes: ["broker2:/var/lib/synod"]
    environment:
      <<: *broker-variables
      KAFKA_BROKER_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker2:19092,HOST://localhost:9093

  broker3:
    <<: *broker
    hostname: broker3
    ports: ["127.0.0.1:9094:9094"]
    volumes: ["broker3:/var/lib/synod"]
    environment:
      <<: *broker-variables
      KAFKA_BROKER_ID: 3
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker3:19092,HOST://localhost:9094

volumes:
  coordinator1:
  coordinator2:
  coordinator3:
  broker1:
  broker2:
  broker3:
