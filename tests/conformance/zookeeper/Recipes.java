import java.util.*;
import java.util.concurrent.*;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.cache.*;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.*;

/** What Curator tries, with two clients. It prints and reads the same lines as Keeper.java. */
public class Recipes {
    static final TimeUnit SECONDS = TimeUnit.SECONDS;

    interface Feature { void run() throws Exception; }

    public static void main(String[] args) throws Exception {
        String[] servers = args[0].split(",");
        try (CuratorFramework one = open(servers[0]); CuratorFramework two = open(servers[servers.length - 1])) {
            tries("InterProcessMutex; its containers go after the last lock", () -> {
                InterProcessMutex first = new InterProcessMutex(one, "/locks/a"), second = new InterProcessMutex(two, "/locks/a");
                expect(first.acquire(30, SECONDS), true);
                expect(second.acquire(100, TimeUnit.MILLISECONDS), false);
                first.release();
                expect(second.acquire(30, SECONDS), true);
                BlockingQueue<WatchedEvent> events = new LinkedBlockingQueue<>();
                two.checkExists().usingWatcher((Watcher) events::add).forPath("/locks");
                second.release();
                expect(next(events).getType(), Watcher.Event.EventType.NodeDeleted);
            });
            tries("LeaderLatch", () -> {
                try (LeaderLatch second = new LeaderLatch(two, "/latch", "two")) {
                    try (LeaderLatch first = new LeaderLatch(one, "/latch", "one")) {
                        first.start();
                        expect(first.await(30, SECONDS), true);
                        second.start();
                        expect(second.await(100, TimeUnit.MILLISECONDS), false);
                    }
                    expect(second.await(30, SECONDS), true);
                }
            });
            tries("removeWatches for one watcher and for all", () -> {
                ZooKeeper zk = one.getZookeeperClient().getZooKeeper();
                BlockingQueue<WatchedEvent> events = new LinkedBlockingQueue<>();
                Watcher watcher = events::add;
                zk.exists("/watched", watcher);
                zk.removeWatches("/watched", watcher, Watcher.WatcherType.Data, false);
                expect(next(events).getType(), Watcher.Event.EventType.DataWatchRemoved);
                zk.exists("/watched", watcher);
                zk.removeAllWatches("/watched", Watcher.WatcherType.Any, false);
                expect(next(events).getType(), Watcher.Event.EventType.DataWatchRemoved);
            });
            tries("CuratorCache, also after kill -9 of its server", () -> {
                BlockingQueue<String> events = new LinkedBlockingQueue<>();
                try (CuratorCache cache = CuratorCache.build(one, "/cache")) {
                    cache.listenable().addListener((type, old, now) -> events.add(type + " " + (now == null ? old : now).getPath()));
                    cache.start();
                    two.create().forPath("/cache");
                    expect(next(events), "NODE_CREATED /cache");
                    two.create().forPath("/cache/a");
                    expect(next(events), "NODE_CREATED /cache/a");
                    System.out.println("kill " + servers[0].split(":")[1]);
                    new Scanner(System.in).nextLine();
                    two.setData().forPath("/cache/a", new byte[1]);
                    expect(next(events), "NODE_CHANGED /cache/a");
                    two.delete().forPath("/cache/a");
                    expect(next(events), "NODE_DELETED /cache/a");
                }
            });
        }
    }

    static CuratorFramework open(String server) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.newClient(server, 30_000, 15_000, new RetryNTimes(100, 100));
        client.start();
        expect(client.blockUntilConnected(30, SECONDS), true);
        return client;
    }

    static <T> T next(BlockingQueue<T> events) throws Exception {
        return Objects.requireNonNull(events.poll(30, SECONDS), "no event within 30 s");
    }

    static void expect(Object found, Object wanted) {
        if (!Objects.equals(found, wanted)) throw new AssertionError(found + " instead of " + wanted);
    }

    static void tries(String name, Feature feature) {
        try {
            feature.run();
            System.out.println(name + "|ok");
        } catch (Exception | AssertionError failure) {
            failure.printStackTrace();
            System.out.println(name + "|" + failure);
        }
    }
}
