import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryOneTime;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.client.ZKClientConfig;

/** Arguments: address, trust store, password. Connects once for each key store ("" for none) on standard input. */
public class CuratorOverTls {
  public static void main(String[] args) throws Exception {
    var input = new java.util.Scanner(System.in);
    while (input.hasNextLine()) {
      String keyStore = input.nextLine();
      var config = new ZKClientConfig();
      config.setProperty("zookeeper.clientCnxnSocket", "org.apache.zookeeper.ClientCnxnSocketNetty");
      config.setProperty("zookeeper.client.secure", "true");
      config.setProperty("zookeeper.ssl.trustStore.location", args[1]);
      config.setProperty("zookeeper.ssl.trustStore.password", args[2]);
      if (!keyStore.isEmpty()) {
        config.setProperty("zookeeper.ssl.keyStore.location", keyStore);
        config.setProperty("zookeeper.ssl.keyStore.password", args[2]);
      }
      try (CuratorFramework client = CuratorFrameworkFactory.builder().connectString(args[0]).zkClientConfig(config)
          .retryPolicy(new RetryOneTime(100)).build()) {
        client.start();
        // The test sends a line when the server has logged the refusal, or at once if it expects a session.
        boolean expected = input.nextLine().equals("admitted");
        if (client.blockUntilConnected(expected ? 60_000 : 1, TimeUnit.MILLISECONDS)) {
          client.create().withACL(ZooDefs.Ids.CREATOR_ALL_ACL).forPath("/curator", new byte[500_000]);
          System.out.println(client.getACL().forPath("/curator").get(0).getId().getId() + " " + client.getData().forPath("/curator").length);
        } else {
          System.out.println("refused");
        }
      }
    }
  }
}
