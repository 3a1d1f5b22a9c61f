package synod.interop;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Records in and out. */
final class Records {
  private static final long PATIENCE_NANOS = 20_000_000_000L;

  private final String brokers;
  private final Map<Integer, Optional<Integer>> lastEpochs = new HashMap<>(); // by partition, as commitSync() sends them
  private final ObjectMapper json;
  private final Transactions transactions = new Transactions();
  private final Poller poller = new Poller();

  Records(String brokers, ObjectMapper json) {
    this.brokers = brokers;
    this.json = json;
  }

  /** Null: it is no command for these. */
  JsonNode answer(JsonNode command) throws ExecutionException, InterruptedException {
    return switch (command.get("do").asText()) {
      case "produce" -> produce(command);
      case "consume" -> consume(command);
      case "read_as_group" -> readAsGroup(command);
      case "begin_transaction" -> beginTransaction(command);
      case "transact" -> json.valueToTree(transactions.step(brokers, command));
      case "poll" -> poller.poll(brokers, command, json.createArrayNode());
      default -> null;
    };
  }

  private JsonNode produce(JsonNode command) throws ExecutionException, InterruptedException {
    Properties properties = new Properties();
    properties.put("compression.type", command.get("codec").asText());
    properties.put("acks", command.get("acks").asText());
    properties.put("enable.idempotence", command.get("idempotent").asBoolean());
    properties.put("linger.ms", "20");
    properties.put("max.block.ms", "2000");
    int partition = command.get("partition").asInt();
    List<Future<RecordMetadata>> sent = new ArrayList<>();
    try (KafkaProducer<String, String> producer = producer(properties)) {
      for (JsonNode record : command.get("records")) {
        var message = new ProducerRecord<>(command.get("topic").asText(), partition, textOf(record, "key"), textOf(record, "value"));
        record.get("headers").fields().forEachRemaining(
            header -> message.headers().add(header.getKey(), header.getValue().asText().getBytes(StandardCharsets.UTF_8)));
        sent.add(producer.send(message));
      }
    }
    return json.getNodeFactory().numberNode(sent.get(0).get().offset());
  }

  private JsonNode consume(JsonNode command) {
    Properties properties = new Properties();
    properties.put("isolation.level", command.path("isolation").asText("read_uncommitted"));
    try (KafkaConsumer<String, String> consumer = consumer(properties)) {
      String topic = command.get("topic").asText();
      consumer.assign(IntStream.range(0, command.get("partitions").asInt()).mapToObj(p -> new TopicPartition(topic, p)).toList());
      return take(consumer, command.get("count").asInt());
    }
  }

  private JsonNode readAsGroup(JsonNode command) {
    int count = command.get("count").asInt();
    Properties properties = new Properties();
    properties.put("group.id", command.get("group").asText());
    try (KafkaConsumer<String, String> consumer = consumer(properties)) {
      consumer.subscribe(List.of(command.get("topic").asText()));
      ArrayNode records = take(consumer, count);
      Map<TopicPartition, OffsetAndMetadata> next = new HashMap<>();
      for (JsonNode record : records) {
        next.put(new TopicPartition(command.get("topic").asText(), record.get("partition").asInt()),
            new OffsetAndMetadata(record.get("offset").asLong() + 1, lastEpochs.get(record.get("partition").asInt()), ""));
      }
      consumer.commitSync(next);
      return records;
    }
  }

  private JsonNode beginTransaction(JsonNode command) {
    Properties properties = new Properties();
    properties.put("transactional.id", command.get("id").asText());
    try (KafkaProducer<String, String> producer = producer(properties)) {
      producer.initTransactions();
      return json.nullNode();
    }
  }

  private KafkaProducer<String, String> producer(Properties properties) {
    properties.put("bootstrap.servers", brokers);
    return new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
  }

  private KafkaConsumer<String, String> consumer(Properties properties) {
    properties.put("bootstrap.servers", brokers);
    properties.put("enable.auto.commit", "false");
    properties.put("auto.offset.reset", "earliest");
    properties.put("allow.auto.create.topics", "false");
    return new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer());
  }

  /** What was polled beyond `count` is neither returned nor committed. */
  private ArrayNode take(KafkaConsumer<String, String> consumer, int count) {
    ArrayNode records = json.createArrayNode();
    long deadline = System.nanoTime() + PATIENCE_NANOS;
    while (records.size() < count && System.nanoTime() < deadline) {
      for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(200))) {
        if (records.size() == count) break;
        records.add(nodeOf(record));
        lastEpochs.put(record.partition(), record.leaderEpoch());
      }
    }
    return records;
  }

  private ObjectNode nodeOf(ConsumerRecord<String, String> record) {
    ObjectNode node = json.createObjectNode().put("partition", record.partition()).put("offset", record.offset());
    node.put("key", record.key()).put("value", record.value());
    ObjectNode headers = node.putObject("headers");
    for (Header header : record.headers()) headers.put(header.key(), new String(header.value(), StandardCharsets.UTF_8));
    return node;
  }

  private static String textOf(JsonNode record, String name) {
    return record.get(name).isNull() ? null : record.get(name).asText();
  }
}
