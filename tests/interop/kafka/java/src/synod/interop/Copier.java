package synod.interop;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The same loop, arguments and output as CopyTopic in librdkafka/transactions.h. */
final class Copier {
  private Copier() {}

  static void run(String[] words) throws Exception {
    String brokers = words[0], input = words[2], output = words[3];
    int partitions = Integer.parseInt(words[4]), pauseMs = Integer.parseInt(words[5]), abortEvery = Integer.parseInt(words[6]);
    var producer = new KafkaProducer<>(
        Map.<String, Object>of("bootstrap.servers", brokers, "transactional.id", output, "linger.ms", 0,
            "transaction.timeout.ms", 300_000, "max.block.ms", 300_000),
        new StringSerializer(), new StringSerializer());
    producer.initTransactions();
    var consumer = new KafkaConsumer<>(
        Map.<String, Object>of("bootstrap.servers", brokers, "group.id", output, "group.instance.id", output, "max.poll.records", 1,
            "enable.auto.commit", false, "auto.offset.reset", "earliest", "isolation.level", "read_committed"),
        new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(input));
    for (long attempt = 1; ; ) {
      for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofSeconds(1))) {
        var source = new TopicPartition(input, record.partition());
        try {
          while (true) {
            producer.beginTransaction();
            for (int i = 0; i < partitions; i++) producer.send(new ProducerRecord<>(output, i, null, record.value()));
            producer.sendOffsetsToTransaction(Map.of(source, new OffsetAndMetadata(record.offset() + 1)), consumer.groupMetadata());
            if (pauseMs > 0) Thread.sleep(pauseMs);
            if (abortEvery == 0 || attempt++ % abortEvery != 0) break;
            producer.flush();
            producer.abortTransaction();
          }
          producer.commitTransaction();
          System.out.println(record.value());
        } catch (KafkaException e) {
          System.err.println(output + " aborts after " + e);
          producer.abortTransaction(); // throws if the error was fatal
          consumer.seek(source, record.offset());
        }
      }
    }
  }
}
