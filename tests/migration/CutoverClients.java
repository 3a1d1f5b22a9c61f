// Java clients that live through a cut-over: two contenders for a Curator leader latch, and a plain client with watches.
// Each line of standard input is a command, and is answered by one line of JSON.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.framework.state.SessionConnectionStateErrorPolicy;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooKeeper;

public class CutoverClients {
  static final int TIMEOUT_MS = 40000;
  static final List<String> events = new CopyOnWriteArrayList<>();

  static CuratorFramework curator(String hosts) throws Exception {
    // With the default policy, a latch reports "not leader" whenever its connection is lost, as at any leader change.
    CuratorFramework client = CuratorFrameworkFactory.builder().connectString(hosts).sessionTimeoutMs(TIMEOUT_MS)
        .retryPolicy(new RetryForever(100)).connectionStateErrorPolicy(new SessionConnectionStateErrorPolicy()).build();
    client.start();
    client.blockUntilConnected();
    return client;
  }

  static LeaderLatch latch(CuratorFramework client, String name) throws Exception {
    LeaderLatch latch = new LeaderLatch(client, "/latch", name);
    latch.addListener(new LeaderLatchListener() {
      @Override public void isLeader() { events.add("\"" + name + " leads\""); }
      @Override public void notLeader() { events.add("\"" + name + " does not lead\""); }
    });
    latch.start();
    return latch;
  }

  public static void main(String[] args) throws Exception {
    CuratorFramework one = curator(args[0]), two = curator(args[0]);
    LeaderLatch first = latch(one, "first");
    first.await();
    LeaderLatch second = latch(two, "second");
    while (second.getOurPath() == null) Thread.sleep(10);

    ZooKeeper plain = new ZooKeeper(args[0], TIMEOUT_MS, event -> { });
    Watcher watcher = event -> {
      if (event.getPath() != null) events.add("\"" + event.getType() + " " + event.getPath() + "\"");
    };
    plain.getData("/watched", watcher, null);
    plain.getChildren("/watched", watcher);
    List<ZooKeeper> all = List.of(one.getZookeeperClient().getZooKeeper(), two.getZookeeperClient().getZooKeeper(), plain);

    BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    for (String command; (command = in.readLine()) != null; ) {
      if (command.equals("release")) first.close();
      System.out.printf("{\"first\": %b, \"second\": %b, \"connected\": %b, \"sessions\": [%d, %d, %d], \"events\": %s}%n",
          first.hasLeadership(), second.hasLeadership(), all.stream().allMatch(each -> each.getState().isConnected()),
          one.getZookeeperClient().getZooKeeper().getSessionId(), two.getZookeeperClient().getZooKeeper().getSessionId(),
          plain.getSessionId(), events);
    }
    System.exit(0);
  }
}
