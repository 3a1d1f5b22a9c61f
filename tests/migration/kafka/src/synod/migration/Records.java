package synod.migration;

import com.fasterxml.jackson.databind.JsonNode;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** A record is [partition, key, value, timestamp, [[name, value]...]], with one character for each byte. */
final class Records {
  private Records() {}

  static KafkaProducer<byte[], byte[]> producer(String brokers, Map<String, Object> more) {
    Map<String, Object> settings = new HashMap<>(more);
    settings.putAll(Map.of("bootstrap.servers", brokers, "acks", "all", "enable.idempotence", true, "max.request.size", 8 << 20));
    return new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
  }

  static KafkaConsumer<byte[], byte[]> consumer(String brokers, String group, int pollRecords) {
    Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", brokers, "auto.offset.reset", "earliest",
        "enable.auto.commit", false, "isolation.level", "read_committed", "allow.auto.create.topics", false,
        "max.poll.records", pollRecords, "fetch.max.wait.ms", 100));
    if (!group.isEmpty()) settings.put("group.id", group);
    return new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
  }

  /** `transaction` is "commit", "abort" or empty. */
  static int produce(String brokers, String topic, JsonNode records, String transaction) throws Exception {
    try (var producer = producer(brokers, transaction.isEmpty() ? Map.of() : Map.of("transactional.id", "check"))) {
      if (!transaction.isEmpty()) {
        producer.initTransactions();
        producer.beginTransaction();
      }
      List<Future<?>> sent = new ArrayList<>();
      for (JsonNode each : records) {
        var record = new ProducerRecord<>(topic, each.get(0).asInt(), each.get(3).asLong(), bytes(each.get(1)), bytes(each.get(2)));
        for (JsonNode header : each.get(4)) record.headers().add(header.get(0).asText(), bytes(header.get(1)));
        sent.add(producer.send(record));
      }
      for (Future<?> each : sent) each.get();
      if (transaction.equals("commit")) producer.commitTransaction();
      if (transaction.equals("abort")) producer.abortTransaction();
      return sent.size();
    }
  }

  /** Reads to the end, or `limit` records. With a group it joins, starts at the group's offsets, and commits. */
  static List<Object> consume(String brokers, String topic, String group, int limit) throws TimeoutException {
    try (var consumer = consumer(brokers, group, limit == Integer.MAX_VALUE ? 500 : 1)) {
      List<TopicPartition> all = consumer.partitionsFor(topic).stream().map(each -> new TopicPartition(topic, each.partition())).toList();
      Map<TopicPartition, Long> ends = consumer.endOffsets(all);
      if (group.isEmpty()) {
        consumer.assign(all);
      } else {
        consumer.subscribe(List.of(topic));
      }
      List<Object> found = new ArrayList<>();
      long deadline = System.nanoTime() + Duration.ofMinutes(2).toNanos();
      while (found.size() < limit
          && !(consumer.assignment().containsAll(all) && all.stream().allMatch(each -> consumer.position(each) >= ends.get(each)))) {
        if (System.nanoTime() > deadline) throw new TimeoutException("read " + found.size() + " records, and not up to " + ends);
        for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(100))) {
          var headers = Arrays.stream(record.headers().toArray()).map(header -> Arrays.asList(header.key(), text(header.value()))).toList();
          found.add(Arrays.asList(record.partition(), text(record.key()), text(record.value()), record.timestamp(), headers));
        }
      }
      if (!group.isEmpty()) consumer.commitSync();
      return found;
    }
  }

  private static byte[] bytes(JsonNode text) {
    return text.isNull() ? null : text.asText().getBytes(StandardCharsets.ISO_8859_1);
  }

  static String text(byte[] bytes) {
    return bytes == null ? null : new String(bytes, StandardCharsets.ISO_8859_1);
  }
}
