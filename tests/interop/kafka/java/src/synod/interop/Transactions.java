package synod.interop;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;

/** The command `transact` of drivers.py: one step of a transactional producer, which is kept between commands. */
final class Transactions {
  private final Map<String, KafkaProducer<String, String>> producers = new HashMap<>();

  /** Returns the offset of a record that was sent, and -1 after any other step. */
  long step(String brokers, JsonNode command) throws ExecutionException, InterruptedException {
    var producer = producers.computeIfAbsent(command.get("producer").asText(), name -> {
      Map<String, Object> properties = new HashMap<>(Map.of("bootstrap.servers", brokers));
      command.get("properties").fields().forEachRemaining(field -> properties.put(field.getKey(), field.getValue().asText()));
      return new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
    });
    String topic = command.path("topic").asText();
    int partition = command.path("partition").asInt();
    switch (command.get("step").asText()) {
      case "init" -> producer.initTransactions();
      case "begin" -> producer.beginTransaction();
      case "send" -> {
        return producer.send(new ProducerRecord<>(topic, partition, null, command.get("value").asText())).get().offset();
      }
      case "close" -> producers.remove(command.get("producer").asText()).close(Duration.ZERO);
      case "send_offset" -> producer.sendOffsetsToTransaction(
          Map.of(new TopicPartition(topic, partition), new OffsetAndMetadata(command.get("offset").asLong())),
          new ConsumerGroupMetadata(command.get("group").asText()));
      case "commit" -> producer.commitTransaction();
      case "abort" -> producer.abortTransaction();
      default -> throw new IllegalArgumentException("unknown step " + command.get("step"));
    }
    return -1;
  }
}
