package synod.interop;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import java.time.Duration;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** The command `poll` of drivers.py: one poll of a consumer that is kept between commands. */
final class Poller {
  private KafkaConsumer<String, String> consumer;

  JsonNode poll(String brokers, JsonNode command, ArrayNode records) {
    if (consumer == null) {
      consumer = new KafkaConsumer<>(
          Map.of("bootstrap.servers", brokers, "isolation.level", "read_committed", "auto.offset.reset", "none"),
          new StringDeserializer(), new StringDeserializer());
      var partitions = IntStream.range(0, command.get("partitions").asInt())
          .mapToObj(index -> new TopicPartition(command.get("topic").asText(), index)).toList();
      consumer.assign(partitions);
      partitions.forEach(partition -> consumer.seek(partition, 0));
    }
    for (var record : consumer.poll(Duration.ofMillis(10))) {
      records.addArray().add(record.partition()).add(record.offset()).add(record.value());
    }
    return records;
  }
}
