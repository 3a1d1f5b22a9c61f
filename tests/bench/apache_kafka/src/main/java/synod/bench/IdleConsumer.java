package synod.bench;

import java.time.Duration;
import java.util.Map;
import java.util.Scanner;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * IdleConsumer BROKERS TOPIC PARTITIONS WAIT_MS: a consumer at the end of all partitions. For each number on its input, it polls for that many
 * fetches, and prints how many it made and the bytes that it sent and received.
 */
public final class IdleConsumer {
  private static long total(KafkaConsumer<?, ?> consumer, String group, String name) {
    var metric = consumer.metrics().values().stream()
        .filter(each -> each.metricName().group().equals(group) && each.metricName().name().equals(name)).findFirst().orElseThrow();
    return ((Number) metric.metricValue()).longValue();
  }

  private static long fetches(KafkaConsumer<?, ?> consumer) {
    return total(consumer, "consumer-fetch-manager-metrics", "fetch-total");
  }

  private static long bytes(KafkaConsumer<?, ?> consumer) {
    return total(consumer, "consumer-metrics", "incoming-byte-total") + total(consumer, "consumer-metrics", "outgoing-byte-total");
  }

  public static void main(String[] arguments) {
    Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "fetch.max.wait.ms", arguments[3]);
    var partitions = IntStream.range(0, Integer.parseInt(arguments[2])).mapToObj(i -> new TopicPartition(arguments[1], i)).toList();
    try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      consumer.assign(partitions);
      consumer.endOffsets(partitions).forEach(consumer::seek);
      for (var input = new Scanner(System.in); input.hasNextInt(); ) {
        long wanted = input.nextInt(), fetches = fetches(consumer), bytes = bytes(consumer);
        long deadline = System.nanoTime() + Duration.ofMinutes(1).toNanos();
        while (fetches(consumer) - fetches < wanted) {
          if (System.nanoTime() > deadline) throw new IllegalStateException("fewer than " + wanted + " fetches in a minute");
          consumer.poll(Duration.ofMillis(200));
        }
        System.out.println((fetches(consumer) - fetches) + " " + (bytes(consumer) - bytes));
      }
    }
  }
}
