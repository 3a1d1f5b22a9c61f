package synod.bench;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * SteadyClients TOPIC CLIENT...: producers and consumers of partition 0 that run until they are killed. Each CLIENT is one argument,
 * "producer|consumer KEY=VALUE...". A client prints its position among them whenever a record is acknowledged or records arrive.
 */
public final class SteadyClients {
  private static final Duration INTERVAL = Duration.ofMillis(100);

  private static void produce(String topic, Map<String, Object> settings, Runnable served) {
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    while (true) {
      producer.send(new ProducerRecord<>(topic, 0, null, "x"), (record, error) -> {
        if (error == null) served.run();
      });
      LockSupport.parkNanos(INTERVAL.toNanos());
    }
  }

  private static void consume(String topic, Map<String, Object> settings, Runnable served) {
    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.assign(List.of(new TopicPartition(topic, 0)));
    while (true) {
      if (!consumer.poll(INTERVAL).isEmpty()) served.run();
    }
  }

  public static void main(String[] arguments) {
    // A client that has failed must not pass for one that waits.
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
    });
    for (int i = 1; i < arguments.length; i++) {
      var words = List.of(arguments[i].split(" "));
      var settings = new HashMap<String, Object>();
      for (String setting : words.subList(1, words.size())) settings.put(setting.split("=", 2)[0], setting.split("=", 2)[1]);
      int position = i - 1;
      Runnable served = () -> System.out.println(position);
      boolean produces = words.get(0).equals("producer");
      new Thread(produces ? () -> produce(arguments[0], settings, served) : () -> consume(arguments[0], settings, served)).start();
    }
  }
}
