import java.util.*;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.*;

/** Makes the calls of kafka-configs for users and client ids, and prints one line NAME=RESULT for each. */
public class UsersProbe {
  static Admin admin;

  static void show(String name, KafkaFuture<?> result) throws InterruptedException {
    try {
      Object value = result.get();
      System.out.println(name + "=" + (value == null ? "ok" : value));
    } catch (ExecutionException error) {
      System.out.println(name + "=" + error.getCause().getClass().getSimpleName());
    }
  }

  static void credentials(String name, UserScramCredentialAlteration... changes) throws InterruptedException {
    show(name, admin.alterUserScramCredentials(List.of(changes)).all());
  }

  static UserScramCredentialUpsertion upsert(String user, ScramMechanism mechanism, int iterations, String password) {
    return new UserScramCredentialUpsertion(user, new ScramCredentialInfo(mechanism, iterations), password);
  }

  /** `entity` is types and names in turn. */
  static void quota(String name, boolean validateOnly, String key, Double value, String... entity) throws InterruptedException {
    Map<String, String> parts = new HashMap<>();
    for (int i = 0; i < entity.length; i += 2) parts.put(entity[i], entity[i + 1]);
    var change = new ClientQuotaAlteration(new ClientQuotaEntity(parts), List.of(new ClientQuotaAlteration.Op(key, value)));
    show(name, admin.alterClientQuotas(List.of(change), new AlterClientQuotasOptions().validateOnly(validateOnly)).all());
  }

  static void rates(String name, ClientQuotaFilter filter) throws InterruptedException {
    show(name, admin.describeClientQuotas(filter).entities().thenApply(
        found -> found.values().stream().flatMap(quotas -> quotas.values().stream()).map(Double::longValue).sorted().toList()));
  }

  public static void main(String[] words) throws Exception {
    String user = "CN=java, O=a/b*", password = words[1], produce = "producer_byte_rate";
    ScramMechanism sha256 = ScramMechanism.SCRAM_SHA_256, sha512 = ScramMechanism.SCRAM_SHA_512;
    admin = Admin.create(Map.of("bootstrap.servers", words[0]));
    credentials("create", upsert(user, sha256, 4096, password), upsert(user, sha512, 8192, password));
    credentials("few iterations", upsert("weak", sha256, 4095, password));
    credentials("twice", upsert("twice", sha256, 4096, password), upsert("twice", sha256, 4096, password));
    credentials("delete", new UserScramCredentialDeletion(user, sha256));
    credentials("delete again", new UserScramCredentialDeletion(user, sha256), upsert(user, sha512, 4096, "not stored"));
    show("users", admin.describeUserScramCredentials().users());
    show("iterations", admin.describeUserScramCredentials(List.of(user)).description(user).thenApply(
        found -> found.credentialInfos().stream().map(ScramCredentialInfo::iterations).toList()));
    show("unknown", admin.describeUserScramCredentials(List.of("nobody")).description("nobody"));

    quota("user", false, produce, 1001.0, "user", user);
    quota("both", false, "consumer_byte_rate", 1002.0, "user", user, "client-id", "..");
    quota("default", false, produce, 1003.0, "user", null);
    quota("named default", false, produce, 1004.0, "client-id", "<default>");
    quota("validate", true, produce, 1005.0, "client-id", "dry");
    quota("add", false, produce, 1006.0, "client-id", "gone");
    quota("remove", false, produce, null, "client-id", "gone");
    quota("percentage", true, "request_percentage", 50.0, "user", user);
    quota("ip", true, "connection_creation_rate", 5.0, "ip", "127.0.0.1");
    quota("zero", false, produce, 0.0, "user", user);
    quota("credential", false, "SCRAM-SHA-512", null, "user", user);
    rates("all", ClientQuotaFilter.all());
    rates("of user", ClientQuotaFilter.contains(List.of(ClientQuotaFilterComponent.ofEntity("user", user))));
    rates("only users", ClientQuotaFilter.containsOnly(List.of(ClientQuotaFilterComponent.ofEntityType("user"))));
    rates("default client", ClientQuotaFilter.contains(List.of(ClientQuotaFilterComponent.ofDefaultEntity("client-id"))));
    show("configs", admin.describeConfigs(List.of(new ConfigResource(ConfigResource.Type.BROKER, "1"))).all());
    admin.close();
  }
}
