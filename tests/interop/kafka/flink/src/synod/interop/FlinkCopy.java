package synod.interop;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.flink.api.common.JobID;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.runtime.jobgraph.JobGraph;
import org.apache.flink.runtime.jobgraph.SavepointRestoreSettings;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Copies the topic "input" to "output" exactly once, in an embedded Flink cluster.
 *
 * <p>Arguments: BROKERS NAMING_STRATEGY PARALLELISM DIRECTORY_URI [CHECKPOINT]. It answers each command on its standard input with one line.
 */
public final class FlinkCopy {
  private static final String LOOPBACK = "127.0.0.1";
  private static final AtomicBoolean failsOnce = new AtomicBoolean();

  private static Configuration configuration(String directory) {
    Configuration configuration = Configuration.fromMap(Map.of(
        // The test triggers every checkpoint, so it knows what each transaction holds.
        "execution.checkpointing.interval", "1 d",
        "execution.checkpointing.min-pause", "1 d",
        "execution.checkpointing.dir", directory,
        "execution.checkpointing.num-retained", "2",
        "execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION",
        "restart-strategy.type", "fixed-delay",
        "restart-strategy.fixed-delay.attempts", "1",
        "rest.bind-port", "0"));
    for (String key : new String[] {"rest.address", "rest.bind-address", "jobmanager.bind-host", "taskmanager.host", "taskmanager.bind-host"}) {
      configuration.setString(key, LOOPBACK);
    }
    return configuration;
  }

  private static String copy(String value) {
    if (failsOnce.getAndSet(false)) throw new IllegalStateException("the test asked this task to fail");
    return value;
  }

  private static JobGraph job(StreamExecutionEnvironment environment, String brokers, TransactionNamingStrategy naming) {
    KafkaSource<String> source = KafkaSource.<String>builder()
        .setBootstrapServers(brokers)
        .setTopics("input")
        .setGroupId("flink")
        .setProperty("isolation.level", "read_committed")
        .setValueOnlyDeserializer(new SimpleStringSchema())
        .build();
    KafkaSink<String> sink = KafkaSink.<String>builder()
        .setBootstrapServers(brokers)
        .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
        .setTransactionalIdPrefix("flink")
        .setTransactionNamingStrategy(naming)
        .setRecordSerializer(KafkaRecordSerializationSchema.<String>builder()
            .setTopic("output")
            .setKeySerializationSchema(new SimpleStringSchema())
            .setValueSerializationSchema(new SimpleStringSchema())
            .build())
        .build();
    environment.fromSource(source, WatermarkStrategy.noWatermarks(), "input").uid("source")
        .map(FlinkCopy::copy).uid("copy")
        .sinkTo(new GatedSink(sink)).uid("sink");
    return environment.getStreamGraph().getJobGraph();
  }

  private static String answer(String command, MiniCluster cluster, JobID job, String directory) throws Exception {
    switch (command) {
      case "checkpoint":
        return cluster.triggerCheckpoint(job).get();
      case "stop":
        return cluster.stopWithSavepoint(job, directory, false, SavepointFormatType.CANONICAL).get();
      case "withhold-commits":
        GatedSink.withholdsCommits = true;
        return "ok";
      case "fail-at-next-record":
        failsOnce.set(true);
        return "ok";
      case "tasks":
        StringBuilder tasks = new StringBuilder();
        for (var task : cluster.getExecutionGraph(job).get().getAllExecutionVertices()) {
          tasks.append(task.getExecutionState()).append(':').append(task.getCurrentExecutionAttempt().getAttemptNumber()).append(' ');
        }
        return tasks.toString();
      default:
        throw new IllegalArgumentException("unknown command: " + command);
    }
  }

  public static void main(String[] arguments) throws Exception {
    int parallelism = Integer.parseInt(arguments[2]);
    String directory = arguments[3];
    Configuration configuration = configuration(directory);
    JobGraph job = job(new StreamExecutionEnvironment(configuration).setParallelism(parallelism), arguments[0],
        TransactionNamingStrategy.valueOf(arguments[1]));
    if (arguments.length > 4) job.setSavepointRestoreSettings(SavepointRestoreSettings.forPath(arguments[4]));
    try (MiniCluster cluster = new MiniCluster(new MiniClusterConfiguration.Builder()
        .setConfiguration(configuration).setCommonBindAddress(LOOPBACK).setNumSlotsPerTaskManager(parallelism).build())) {
      cluster.start();
      cluster.submitJob(job).get();
      BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));
      for (String command; (command = commands.readLine()) != null;) System.out.println(answer(command, cluster, job.getJobID(), directory));
    }
  }
}
