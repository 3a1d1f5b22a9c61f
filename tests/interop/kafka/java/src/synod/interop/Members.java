package synod.interop;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Members of one group that reads one topic. They share a process, so their callbacks have an exact order. */
final class Members {
  private final String brokers;
  private final ObjectMapper json;
  private final Map<String, Member> running = new HashMap<>();
  // By partition. These four are guarded by `this`.
  private final Map<Integer, String> owners = new HashMap<>();
  private final Map<Integer, Long> read = new HashMap<>();
  private final Map<Integer, Long> committed = new HashMap<>();
  private final List<String> faults = new ArrayList<>();

  Members(String brokers, ObjectMapper json) {
    this.brokers = brokers;
    this.json = json;
  }

  /** Null for a command of another class. */
  JsonNode answer(JsonNode command) throws InterruptedException {
    String name = command.path("name").asText();
    switch (command.get("do").asText()) {
      case "start_member":
        running.put(name, new Member(name, command));
        running.get(name).start();
        return state();
      case "stop_member":
        running.get(name).stopping = true;
        running.remove(name).join();
        return state();
      case "members":
        return state();
      default:
        return null;
    }
  }

  private synchronized JsonNode state() {
    return json.valueToTree(Map.of("owners", owners, "read", read, "committed", committed, "faults", faults));
  }

  private synchronized void fault(String member, String text) {
    if (faults.size() < 20) faults.add(member + " " + text);
  }

  private synchronized void assigned(String member, int partition) {
    String other = owners.put(partition, member);
    if (other != null) fault(member, "got partition " + partition + ", which " + other + " owns");
  }

  private synchronized void revoked(String member, int partition) {
    owners.remove(partition, member);
  }

  private synchronized void received(String member, int partition, long offset) {
    long least = committed.getOrDefault(partition, 0L), most = read.getOrDefault(partition, 0L);
    if (offset < least || offset > most) fault(member, "read " + partition + ":" + offset + ", expected " + least + " to " + most);
    read.merge(partition, offset + 1, Math::max);
  }

  private synchronized void acknowledged(Map<TopicPartition, OffsetAndMetadata> offsets) {
    offsets.forEach((partition, offset) -> committed.merge(partition.partition(), offset.offset(), Math::max));
  }

  private final class Member extends Thread implements ConsumerRebalanceListener {
    private final JsonNode command;
    private final Map<TopicPartition, OffsetAndMetadata> positions = new HashMap<>();
    volatile boolean stopping;

    Member(String name, JsonNode command) {
      super(name);
      this.command = command;
      setDaemon(true);
    }

    @Override
    public void run() {
      Map<String, Object> properties = new HashMap<>(Map.of("bootstrap.servers", brokers, "client.id", getName(),
          "enable.auto.commit", false, "auto.offset.reset", "earliest"));
      command.get("properties").fields().forEachRemaining(entry -> properties.put(entry.getKey(), entry.getValue().asText()));
      try (var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
        subscribe(consumer);
        while (!stopping) {
          for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(100))) {
            received(getName(), record.partition(), record.offset());
            positions.put(new TopicPartition(record.topic(), record.partition()), new OffsetAndMetadata(record.offset() + 1));
          }
          commit(consumer);
        }
      } catch (ReflectiveOperationException | RuntimeException e) {
        fault(getName(), "failed: " + e + ", " + e.getCause());
      }
    }

    /** A commit may be refused during a rebalance. The next one repeats its offsets. */
    private void commit(KafkaConsumer<String, String> consumer) {
      if (positions.isEmpty()) return;
      try {
        consumer.commitSync(new HashMap<>(positions));
        acknowledged(positions);
        positions.clear();
      } catch (RebalanceInProgressException | CommitFailedException e) {
        System.err.println(getName() + " could not commit: " + e.getClass().getSimpleName());
      }
    }

    /** By reflection, because this file is also compiled for clients without SubscriptionPattern. */
    private void subscribe(KafkaConsumer<String, String> consumer) throws ReflectiveOperationException {
      if (!command.hasNonNull("regex")) {
        consumer.subscribe(List.of(command.get("topic").asText()), this);
        return;
      }
      Class<?> pattern = Class.forName("org.apache.kafka.clients.consumer.SubscriptionPattern");
      KafkaConsumer.class.getMethod("subscribe", pattern, ConsumerRebalanceListener.class)
          .invoke(consumer, pattern.getConstructor(String.class).newInstance(command.get("regex").asText()), this);
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
      for (TopicPartition partition : partitions) assigned(getName(), partition.partition());
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
      positions.keySet().removeAll(partitions);
      for (TopicPartition partition : partitions) revoked(getName(), partition.partition());
    }

    @Override
    public void onPartitionsLost(Collection<TopicPartition> partitions) {
      if (!stopping) fault(getName(), "was fenced and lost " + partitions);
      onPartitionsRevoked(partitions);
    }
  }
}
