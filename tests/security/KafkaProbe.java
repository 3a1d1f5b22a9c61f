import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import javax.security.auth.callback.Callback;
import javax.security.auth.callback.UnsupportedCallbackException;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerToken;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerTokenCallback;
import org.apache.kafka.common.serialization.StringSerializer;

/** For kafka_clients.py: produces with the settings in each line of its input, and answers with a line. */
public final class KafkaProbe {
  record Token(String value, Set<String> scope, long lifetimeMs, String principalName, Long startTimeMs) implements OAuthBearerToken {}

  /** Logs in with the JAAS option `token`, without looking at it. */
  public static final class GivenToken implements AuthenticateCallbackHandler {
    private String token;

    @Override
    public void configure(Map<String, ?> configs, String mechanism, List<AppConfigurationEntry> entries) {
      token = (String) entries.get(0).getOptions().get("token");
    }

    @Override
    public void handle(Callback[] callbacks) throws UnsupportedCallbackException {
      if (!(callbacks[0] instanceof OAuthBearerTokenCallback callback)) throw new UnsupportedCallbackException(callbacks[0]);
      long now = System.currentTimeMillis();
      callback.token(new Token(token, Set.of(), now + 3_600_000, "probe", now));
    }

    @Override
    public void close() {}
  }

  private static double metric(KafkaProducer<String, String> producer, String name) {
    return producer.metrics().entrySet().stream().filter(entry -> entry.getKey().name().equals(name))
        .mapToDouble(entry -> (Double) entry.getValue().metricValue()).sum();
  }

  /** Sends a record, and more until the client has re-authenticated as often as asked. Returns how often it has. */
  private static double produce(JsonNode command) throws Exception {
    Properties settings = new Properties();
    command.get("settings").fields().forEachRemaining(field -> settings.put(field.getKey(), field.getValue().asText()));
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    try {
      long deadline = System.currentTimeMillis() + 60_000;
      while (true) {
        producer.send(new ProducerRecord<>(command.get("topic").asText(), command.get("value").asText())).get();
        double renewals = metric(producer, "successful-reauthentication-total");
        if (renewals >= command.get("reauthentications").asInt()) return renewals;
        if (System.currentTimeMillis() > deadline) throw new IllegalStateException("the client does not re-authenticate");
        Thread.sleep(50);
      }
    } finally {
      producer.close(Duration.ZERO);
    }
  }

  public static void main(String[] arguments) throws Exception {
    ObjectMapper json = new ObjectMapper();
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      Map<String, Object> answer;
      try {
        answer = Map.of("result", produce(json.readTree(line)));
      } catch (Exception error) {
        StringBuilder causes = new StringBuilder();
        for (Throwable cause = error; cause != null; cause = cause.getCause()) causes.append(cause).append('\n');
        answer = Map.of("error", causes.toString());
      }
      System.out.println(json.writeValueAsString(answer));
    }
  }
}
