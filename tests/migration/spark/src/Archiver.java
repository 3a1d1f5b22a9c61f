import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.streaming.Trigger;

/** BROKERS TOPICS DIRECTORY: writes the committed records after its checkpoint to text files, and exits. */
public final class Archiver {
  public static void main(String[] arguments) throws Exception {
    SparkSession spark = SparkSession.builder().master("local[2]").config("spark.ui.enabled", false)
        .config("spark.driver.host", "127.0.0.1").config("spark.sql.warehouse.dir", arguments[2]).getOrCreate();
    spark.readStream().format("kafka").option("kafka.bootstrap.servers", arguments[0]).option("subscribe", arguments[1])
        .option("kafka.isolation.level", "read_committed").option("startingOffsets", "earliest").load()
        .selectExpr("CAST(value AS STRING)").writeStream().format("text").trigger(Trigger.AvailableNow())
        .option("checkpointLocation", arguments[2] + "/checkpoint").start(arguments[2] + "/output").awaitTermination();
    spark.stop();
  }
}
