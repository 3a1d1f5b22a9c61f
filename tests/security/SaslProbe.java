import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryOneTime;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.client.ZKClientConfig;
import org.apache.zookeeper.data.Id;

/**
 * SaslProbe HOST SECTION...: logs in with each JAAS section. Prints the section and either AuthFailed, or the identity that an `auth` ACL
 * expands to. An admitted client also takes a lock below its protected znode.
 */
public class SaslProbe {
  public static void main(String[] words) throws Exception {
    for (int i = 1; i < words.length; i++) System.out.println(words[i] + " " + logIn(words[0], words[i]));
    System.exit(0);
  }

  static String logIn(String host, String section) throws Exception {
    ZKClientConfig config = new ZKClientConfig();
    config.setProperty(ZKClientConfig.LOGIN_CONTEXT_NAME_KEY, section);
    try (CuratorFramework client =
        CuratorFrameworkFactory.builder().connectString(host).zkClientConfig(config).retryPolicy(new RetryOneTime(1)).build()) {
      CompletableFuture<KeeperState> outcome = new CompletableFuture<>();
      client.getCuratorListenable().addListener((unused, event) -> {
        KeeperState state = event.getWatchedEvent() == null ? null : event.getWatchedEvent().getState();
        if (state == KeeperState.AuthFailed || state == KeeperState.SaslAuthenticated) outcome.complete(state);
      });
      client.start();
      if (outcome.get(60, TimeUnit.SECONDS) == KeeperState.AuthFailed) return "AuthFailed";
      String path = client.create().withACL(ZooDefs.Ids.CREATOR_ALL_ACL).forPath("/" + section);
      InterProcessMutex lock = new InterProcessMutex(client, path);
      if (!lock.acquire(60, TimeUnit.SECONDS)) return "no lock";
      lock.release();
      Id owner = client.getACL().forPath(path).get(0).getId();
      return owner.getScheme() + ":" + owner.getId();
    }
  }
}
