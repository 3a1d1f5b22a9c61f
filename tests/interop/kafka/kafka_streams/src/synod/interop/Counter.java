package synod.interop;

import java.util.Properties;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

/**
 * Counter BROKERS INPUT OUTPUT PAUSE_MS STATE_DIRECTORY: writes VALUE/COUNT for each record, where COUNT is the number of records with
 * its key so far, kept in a RocksDB store. OUTPUT is also the application id. Runs until it is killed or has a fatal error.
 */
public final class Counter {
  private Counter() {}

  public static void main(String[] words) {
    Properties properties = new Properties();
    properties.put("bootstrap.servers", words[0]);
    properties.put("application.id", words[2]);
    properties.put("group.instance.id", words[2]);
    properties.put("state.dir", words[4]);
    properties.put("processing.guarantee", "exactly_once_v2");
    properties.put("transaction.timeout.ms", 300_000);
    properties.put("linger.ms", 0); // so that a kill leaves uncommitted records in the logs
    properties.put("replication.factor", 3);
    properties.put("statestore.cache.max.bytes", 0); // the cache would merge updates
    properties.put("default.key.serde", Serdes.StringSerde.class);
    properties.put("default.value.serde", Serdes.StringSerde.class);
    long pauseNanos = Long.parseLong(words[3]) * 1_000_000;
    StreamsBuilder builder = new StreamsBuilder();
    var counts = builder.<String, String>stream(words[1])
        .groupByKey()
        .aggregate(() -> "/0", (key, value, last) -> value + "/" + (Long.parseLong(last.split("/")[1]) + 1))
        .toStream();
    counts.to(words[2]);
    counts.foreach((key, value) -> LockSupport.parkNanos(pauseNanos));
    KafkaStreams streams = new KafkaStreams(builder.build(), properties);
    streams.setUncaughtExceptionHandler(error -> {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
      return null;
    });
    streams.start();
  }
}
