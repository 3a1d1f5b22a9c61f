package synod.interop;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryForever;

/**
 * A Curator client for tests/interop/reconfig. Membership HOSTS USER:PASSWORD answers each line of its input with one line:
 * "join LINE...", "leave ID...", "hosts" for its connect string, and "session" for its session id after a write.
 */
public final class Membership {
  public static void main(String[] words) throws Exception {
    try (CuratorFramework client =
        CuratorFrameworkFactory.builder()
            .connectString(words[0])
            .authorization("digest", words[1].getBytes(StandardCharsets.UTF_8))
            .sessionTimeoutMs(Ensemble.SESSION_MS)
            .retryPolicy(new RetryForever(200))
            .build()) {
      client.start();
      BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
      for (String line; (line = input.readLine()) != null; ) System.out.println(answer(client, line.split(" ", 2)));
    }
  }

  private static String answer(CuratorFramework client, String[] words) throws Exception {
    switch (words[0]) {
      case "join":
        return oneLine(client.reconfig().joining(words[1].split(" ")).forEnsemble());
      case "leave":
        return oneLine(client.reconfig().leaving(words[1].split(" ")).forEnsemble());
      case "hosts":
        return client.getZookeeperClient().getCurrentConnectionString();
      case "session":
        client.create().orSetData().forPath("/curator");
        return Long.toString(client.getZookeeperClient().getZooKeeper().getSessionId());
      default:
        throw new IllegalArgumentException("unknown command " + words[0]);
    }
  }

  private static String oneLine(byte[] config) {
    return new String(config, StandardCharsets.UTF_8).replace('\n', ' ');
  }

  private Membership() {}
}
