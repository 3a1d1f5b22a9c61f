package synod.migration;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.producer.ProducerRecord;

/** A producer of numbered records and a member of a group that reads them. Each keeps one client for its whole life. */
final class Load {
  private final BitSet acknowledged = new BitSet();
  private final BitSet consumed = new BitSet();
  private final Map<Integer, Integer> highest = new HashMap<>();
  private final List<String> errors = new ArrayList<>();
  private final Thread producer;
  private final Thread consumer;
  private volatile boolean producing = true;
  private volatile boolean consuming = true;
  private int duplicates;
  private int reordered;
  private long lastAcknowledgement;
  private long longestGap;

  Load(String brokers, String topic, String group) {
    producer = start(() -> produce(brokers, topic));
    consumer = start(() -> consume(brokers, topic, group));
  }

  /** The longest gap is that between two acknowledgements since the last call. */
  synchronized Map<String, Object> progress() {
    BitSet missing = (BitSet) acknowledged.clone();
    missing.andNot(consumed);
    long gap = longestGap;
    longestGap = 0;
    return Map.of("acknowledged", acknowledged.cardinality(), "consumed", consumed.cardinality(), "missing", missing.cardinality(),
                  "duplicates", duplicates, "reordered", reordered, "errors", List.copyOf(errors), "longest_gap_ms", gap / 1_000_000);
  }

  /** Stops the producer, and the consumer when it has caught up or after a minute. */
  Map<String, Object> stop() throws InterruptedException {
    producing = false;
    producer.join();
    for (int round = 0; round < 600 && !progress().get("missing").equals(0); round++) Thread.sleep(100);
    consuming = false;
    consumer.join();
    return progress();
  }

  private interface Work {
    void run() throws Exception;
  }

  private Thread start(Work work) {
    Thread thread = new Thread(() -> {
      try {
        work.run();
      } catch (Exception e) {
        fail(e);
      }
    });
    thread.start();
    return thread;
  }

  private void produce(String brokers, String topic) throws InterruptedException {
    try (var client = Records.producer(brokers, Map.of())) {
      for (int next = 0; producing; next++) {
        int number = next;
        byte[] text = Integer.toString(number).getBytes(StandardCharsets.US_ASCII);
        client.send(new ProducerRecord<>(topic, text, text), (metadata, error) -> {
          if (error == null) {
            onAcknowledged(number);
          } else {
            fail(error);
          }
        });
        Thread.sleep(40);
      }
    }
  }

  private void consume(String brokers, String topic, String group) {
    try (var client = Records.consumer(brokers, group, 500)) {
      client.subscribe(List.of(topic));
      while (consuming) {
        var records = client.poll(Duration.ofMillis(100));
        records.forEach(record -> onConsumed(record.partition(), Integer.parseInt(Records.text(record.value()))));
        if (!records.isEmpty()) client.commitAsync();
      }
      client.commitSync();
    }
  }

  private synchronized void onAcknowledged(int number) {
    long now = System.nanoTime();
    if (!acknowledged.isEmpty()) longestGap = Math.max(longestGap, now - lastAcknowledgement);
    lastAcknowledgement = now;
    acknowledged.set(number);
  }

  private synchronized void onConsumed(int partition, int number) {
    if (consumed.get(number)) {
      duplicates++;
    } else if (highest.merge(partition, number, Math::max) != number) {
      reordered++;
    }
    consumed.set(number);
  }

  private synchronized void fail(Exception error) {
    errors.add(error.toString());
  }
}
