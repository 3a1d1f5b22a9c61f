package synod.bench;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Scanner;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Four workers of a new share group accept a backlog of records, and wait for the confirmation after each poll. It answers each line
 * "BROKERS PARTITIONS SECONDS" of its input with one of JSON. A run ends early with the backlog, and any failure ends the program.
 */
public final class ShareLoad {
  private static final int WORKERS = 4;
  private static final int BACKLOG = 1_500_000;
  private static final Set<String> filled = new HashSet<>();
  private static int groups;

  private final AtomicLong accepted = new AtomicLong();
  private final List<Long> latencies = Collections.synchronizedList(new ArrayList<>());
  private final CountDownLatch working = new CountDownLatch(WORKERS);
  private volatile boolean stopped;

  private static void require(Throwable error) {
    if (error == null) return;
    error.printStackTrace();
    Runtime.getRuntime().halt(1);
  }

  private static double millis(List<Long> nanos, double quantile) {
    Collections.sort(nanos);
    return nanos.get((int) (quantile * nanos.size())) / 1e6;
  }

  private static Map<String, Object> settings(String brokers, String... more) {
    Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", brokers));
    for (int i = 0; i < more.length; i += 2) settings.put(more[i], more[i + 1]);
    return settings;
  }

  private static void fill(Admin admin, String brokers, String topic, int partitions) throws Exception {
    admin.createTopics(List.of(new NewTopic(topic, partitions, (short) 3))).all().get();
    // One request at a time, because a new leader may refuse the first.
    var settings = settings(brokers, "linger.ms", "100", "max.in.flight.requests.per.connection", partitions > 1 ? "1" : "5");
    try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
      byte[] value = new byte[100];
      for (int i = 0; i < BACKLOG; i++) {
        var sent = producer.send(new ProducerRecord<>(topic, i % partitions, null, value), (where, error) -> require(error));
        if (i == 0) sent.get();
      }
    }
  }

  private void work(Map<String, Object> settings, String topic) {
    try (var consumer = new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      consumer.subscribe(List.of(topic));
      boolean first = true;
      while (!stopped) {
        var records = consumer.poll(Duration.ofMillis(100));
        if (records.isEmpty()) continue;
        long began = System.nanoTime();
        consumer.commitSync().values().forEach(error -> require(error.orElse(null)));
        latencies.add(System.nanoTime() - began);
        accepted.addAndGet(records.count());
        if (first) {
          first = false;
          working.countDown();
          working.await();
        }
      }
    } catch (InterruptedException error) {
      require(error);
    }
  }

  /** Commits 50 times a second, until the time is over or the workers have nearly finished. */
  private List<Long> commitFor(KafkaConsumer<byte[], byte[]> consumer, String topic, double seconds) throws InterruptedException {
    List<Long> nanos = new ArrayList<>();
    for (long end = System.nanoTime() + (long) (seconds * 1e9); System.nanoTime() < end && accepted.get() < BACKLOG * 0.8; ) {
      long began = System.nanoTime();
      consumer.commitSync(Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(nanos.size())));
      nanos.add(System.nanoTime() - began);
      Thread.sleep(20);
    }
    return nanos;
  }

  private String run(String brokers, int partitions, double seconds) throws Exception {
    String topic = "jobs-" + partitions;
    String group = "workers-" + ++groups;
    try (Admin admin = Admin.create(settings(brokers))) {
      if (filled.add(brokers + topic)) fill(admin, brokers, topic, partitions);
      var earliest = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
      admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), List.of(earliest))).all().get();
    }
    try (var other = new KafkaConsumer<>(settings(brokers, "group.id", "other"), new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      other.commitSync(Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(0)));  // finds the coordinator
      List<Long> alone = commitFor(other, topic, 1);
      List<Thread> threads = new ArrayList<>();
      for (int i = 0; i < WORKERS; i++) threads.add(new Thread(() -> work(settings(brokers, "group.id", group), topic)));
      threads.forEach(Thread::start);
      if (!working.await(60, TimeUnit.SECONDS)) throw new IllegalStateException("a worker got no records within 60 s");
      latencies.clear();
      accepted.set(0);
      long began = System.nanoTime();
      List<Long> beside = commitFor(other, topic, seconds);
      double rate = accepted.get() / ((System.nanoTime() - began) / 1e9);
      stopped = true;
      for (Thread thread : threads) thread.join();
      return String.format(Locale.ROOT, "{\"rate\": %.0f, \"ack_p50\": %.2f, \"ack_p99\": %.2f, \"commit_alone\": %.2f, \"commit_beside\": %.2f}",
          rate, millis(latencies, 0.5), millis(latencies, 0.99), millis(alone, 0.5), millis(beside, 0.5));
    }
  }

  public static void main(String[] arguments) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> require(error));
    var answers = System.out;
    System.setOut(System.err);  // for the clients' log
    for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
      String[] words = input.nextLine().split(" ");
      answers.println(new ShareLoad().run(words[0], Integer.parseInt(words[1]), Double.parseDouble(words[2])));
    }
  }
}
