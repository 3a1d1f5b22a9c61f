import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Members of a share group: BROKERS GROUP TOPIC NAME... Each record's value is its offset, or "poison". A worker releases every record of a
 * poll that has a poisonous one, as its crash would, and accepts all others. Each line of the output is a JSON object with one of these:
 *
 * <p>"processed": offsets of "partition", before they are acknowledged; "confirmed": the same, with the time "ns" after commitSync, on the
 * system's monotonic clock; "failure": text.
 */
public final class ShareWorkers {
  private static final long WORK_MS = 100;

  private ShareWorkers() {}

  public static void main(String[] words) {
    for (String name : List.of(words).subList(3, words.length)) {
      Thread worker = new Thread(() -> {
        try (var consumer = new KafkaShareConsumer<>(properties(words, name), new StringDeserializer(), new StringDeserializer())) {
          consumer.subscribe(List.of(words[2]));
          while (true) process(consumer, consumer.poll(Duration.ofSeconds(1)));
        } catch (InterruptedException | RuntimeException e) {
          e.printStackTrace();
          System.out.println("{\"failure\": \"" + name + ": " + e.getClass().getName() + "\"}");
        }
      });
      worker.start();
    }
  }

  private static Map<String, Object> properties(String[] words, String name) {
    return new HashMap<>(Map.of("bootstrap.servers", words[0], "group.id", words[1], "client.id", name,
        "share.acknowledgement.mode", "explicit", "max.poll.records", 250));
  }

  private static void process(KafkaShareConsumer<String, String> consumer, ConsumerRecords<String, String> records)
      throws InterruptedException {
    if (records.isEmpty()) return;
    Map<Integer, List<Long>> offsets = new TreeMap<>();
    boolean poisoned = false;
    for (ConsumerRecord<String, String> record : records) {
      if (record.value().equals("poison")) poisoned = true;
      else if (Long.parseLong(record.value()) != record.offset()) throw new IllegalStateException("wrong value: " + record);
      offsets.computeIfAbsent(record.partition(), partition -> new ArrayList<>()).add(record.offset());
    }
    Thread.sleep(WORK_MS);
    if (poisoned) offsets.clear();
    offsets.forEach((partition, list) -> System.out.println("{\"partition\": " + partition + ", \"processed\": " + list + "}"));
    for (var record : records) consumer.acknowledge(record, poisoned ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
    var results = consumer.commitSync();
    long now = System.nanoTime();
    results.forEach((id, error) -> {
      List<Long> list = offsets.get(id.partition());
      if (error.isEmpty() && list != null) {
        System.out.println("{\"partition\": " + id.partition() + ", \"confirmed\": " + list + ", \"ns\": " + now + "}");
      }
    });
  }
}
