package synod.bench;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Records with random keys from one producer with Kafka's defaults. It answers each line of its input with one of JSON, so that one warm JVM
 * serves all measurements. Any failed record ends it.
 *
 * <pre>
 * connect BROKERS
 * topic NAME PARTITIONS [KEY=VALUE...]    adds a topic; the load is divided by the numbers of partitions
 * run RATE SECONDS CONSUME                rate 0: as fast as possible
 * close
 * </pre>
 */
public final class KeyedLoad {
  private static final int KEYS = 200_000;

  /** Latencies in buckets that are 1 % wide. */
  private static final class Histogram {
    private final long[] buckets = new long[3000];
    private volatile long count;

    void add(long nanos) {
      buckets[(int) (100 * Math.log(Math.max(nanos, 1)))]++;
      count++;
    }

    double millis(double quantile) {
      int bucket = 0;
      for (long seen = buckets[0]; seen < quantile * count; ) seen += buckets[++bucket];
      return Math.exp((bucket + 0.5) / 100) / 1e6;
    }
  }

  private final Random random = new Random(1);
  private final byte[] value = new byte[500];
  private final List<TopicPartition> partitions = new ArrayList<>();
  private final Map<String, Object> settings;
  private final KafkaProducer<byte[], byte[]> producer;
  private volatile long expected;

  private KeyedLoad(String brokers) {
    random.nextBytes(value);
    settings = Map.of("bootstrap.servers", brokers);
    producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
  }

  private static void require(Throwable error) {
    if (error == null) return;
    error.printStackTrace();
    Runtime.getRuntime().halt(1);
  }

  private void addTopic(String[] words) throws Exception {
    Map<String, String> config = new HashMap<>();
    for (int i = 3; i < words.length; i++) config.put(words[i].split("=")[0], words[i].split("=")[1]);
    int count = Integer.parseInt(words[2]);
    try (Admin admin = Admin.create(settings)) {
      admin.createTopics(List.of(new NewTopic(words[1], count, (short) 3).configs(config))).all().get();
    }
    for (int i = 0; i < count; i++) {
      partitions.add(new TopicPartition(words[1], i));
      producer.send(new ProducerRecord<>(words[1], i, new byte[1], value), (where, error) -> require(error));
    }
    producer.flush();
  }

  private CompletableFuture<Void> consume(Histogram latencies) {
    var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    consumer.assign(partitions);
    consumer.endOffsets(partitions).forEach(consumer::seek);
    consumer.poll(Duration.ofMillis(500));  // connects before the measurement
    return CompletableFuture.runAsync(() -> {
      while (latencies.count < expected) {
        var records = consumer.poll(Duration.ofMillis(100));
        long now = System.currentTimeMillis();
        for (var record : records) latencies.add((now - record.timestamp()) * 1_000_000);
      }
      consumer.close();
    });
  }

  private String run(long rate, double seconds, boolean consumes) throws Exception {
    Histogram acknowledged = new Histogram();
    Histogram consumed = new Histogram();
    long[] worstMillis = new long[(int) Math.ceil(seconds)];  // by the second in which a record was due
    expected = Long.MAX_VALUE;
    CompletableFuture<Void> consumer = consumes ? consume(consumed) : CompletableFuture.completedFuture(null);
    long began = System.nanoTime();
    long beganMillis = System.currentTimeMillis();
    for (long n = 0; System.nanoTime() - began < seconds * 1e9; n++) {
      long due = rate == 0 ? System.nanoTime() : began + n * 1_000_000_000L / rate;
      while (System.nanoTime() < due) LockSupport.parkNanos(1_000_000);
      String topic = partitions.get(random.nextInt(partitions.size())).topic();
      byte[] key = Integer.toString(random.nextInt(KEYS)).getBytes();
      producer.send(new ProducerRecord<>(topic, null, beganMillis + (due - began) / 1_000_000, key, value), (where, error) -> {
        require(error);
        long latency = System.nanoTime() - due;
        acknowledged.add(latency);
        int second = (int) Math.min((due - began) / 1_000_000_000, worstMillis.length - 1);
        worstMillis[second] = Math.max(worstMillis[second], latency / 1_000_000);
      });
    }
    producer.flush();
    double elapsed = (System.nanoTime() - began) / 1e9;
    expected = acknowledged.count;
    consumer.get(120, TimeUnit.SECONDS);
    return String.format(Locale.ROOT,
        "{\"records\": %d, \"seconds\": %.3f, \"p50\": %.1f, \"p99\": %.1f, \"p999\": %.1f, \"consumer_p99\": %.1f, \"worst\": %s}",
        acknowledged.count, elapsed, acknowledged.millis(0.5), acknowledged.millis(0.99), acknowledged.millis(0.999), consumed.millis(0.99),
        Arrays.toString(worstMillis));
  }

  public static void main(String[] arguments) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> require(error));
    var answers = System.out;
    System.setOut(System.err);  // for the clients' log
    KeyedLoad load = null;
    for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
      String[] words = input.nextLine().split(" ");
      String answer = "{}";
      switch (words[0]) {
        case "connect" -> load = new KeyedLoad(words[1]);
        case "topic" -> load.addTopic(words);
        case "run" -> answer = load.run(Long.parseLong(words[1]), Double.parseDouble(words[2]), Boolean.parseBoolean(words[3]));
        case "close" -> load.producer.close();
        default -> throw new IllegalArgumentException("no such command: " + words[0]);
      }
      answers.println(answer);
    }
  }
}
