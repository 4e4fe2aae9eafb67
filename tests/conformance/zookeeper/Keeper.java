import java.util.*;
import java.util.concurrent.*;
import org.apache.zookeeper.*;
import org.apache.zookeeper.Watcher.Event.*;
import org.apache.zookeeper.data.Stat;
import org.apache.zookeeper.server.auth.DigestAuthenticationProvider;

/**
 * What ZooKeeper's own client tries. Prints `feature|ok` or `feature|why not`. After the line `kill PORT` it waits for a line
 * that says that this server was killed and is back.
 */
public class Keeper {
    static String connect;
    static final Scanner ANSWERS = new Scanner(System.in);

    interface Feature { void run(ZooKeeper zk, BlockingQueue<WatchedEvent> events) throws Exception; }

    public static void main(String[] args) throws Exception {
        connect = args[0];
        tries("znodes, versions, errors", (zk, events) -> {
            Stat made = new Stat();
            zk.create("/j", null, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT, made);
            expect(zk.getData("/j", false, null), null);
            expect(zk.setData("/j", new byte[3], 0).getCzxid(), made.getCzxid());
            expect(create(zk, "/j/s", CreateMode.EPHEMERAL_SEQUENTIAL), "/j/s0000000000");
            expect(zk.getEphemerals("/j"), List.of("/j/s0000000000"));
            expect(zk.getAllChildrenNumber("/j"), 1);
            expect(zk.setACL("/j", ZooDefs.Ids.OPEN_ACL_UNSAFE, 0).getAversion(), 1);
            expect(refusal(() -> zk.setData("/j", null, 0)), KeeperException.Code.BADVERSION);
            Op container = Op.create("/j/c", null, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.CONTAINER);
            expect(((OpResult.CreateResult) zk.multi(List.of(container)).get(0)).getStat().getEphemeralOwner(), 0L);
            Callable<?> own = () -> zk.create("/j/own", null, ZooDefs.Ids.CREATOR_ALL_ACL, CreateMode.PERSISTENT);
            expect(refusal(own), KeeperException.Code.INVALIDACL);
            zk.addAuthInfo("digest", "ann:secret".getBytes());
            expect(refusal(own), KeeperException.Code.OK);
            expect(zk.getACL("/j/own", null).get(0).getId().getId(), DigestAuthenticationProvider.generateDigest("ann:secret"));
        });
        tries("multi", (zk, events) -> {
            Op create = Op.create("/j/m", null, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
            expect(refusal(() -> zk.multi(List.of(create, Op.check("/j", 7)))), KeeperException.Code.BADVERSION);
            List<OpResult> results = zk.multi(List.of(Op.check("/j", 1), create, Op.setData("/j/m", null, 0), Op.delete("/j/m", 1)));
            expect(((OpResult.SetDataResult) results.get(2)).getStat().getVersion(), 1);
        });
        tries("1,000 calls in flight keep their order", (zk, events) -> {
            BlockingQueue<Integer> versions = new LinkedBlockingQueue<>();
            create(zk, "/j/order", CreateMode.PERSISTENT);
            for (int nth = 0; nth < 500; nth++) {
                zk.setData("/j/order", null, nth, (code, path, context, stat) -> versions.add(code == 0 ? stat.getVersion() : code), null);
                zk.exists("/j/order", false, (code, path, context, stat) -> versions.add(code == 0 ? stat.getVersion() : code), null);
            }
            for (int nth = 0; nth < 1000; nth++) expect(versions.poll(30, TimeUnit.SECONDS), nth / 2 + 1);
        });
        tries("a session and its watch move to another server", (zk, events) -> {
            create(zk, "/j/mine", CreateMode.EPHEMERAL);
            zk.getData("/j/mine", true, null);
            System.out.println("kill " + ((java.net.InetSocketAddress) ((Client) zk).server()).getPort());
            ANSWERS.nextLine();
            expect(next(events).getState(), KeeperState.Disconnected);
            try (ZooKeeper other = open(15_000, new LinkedBlockingQueue<>())) {
                expect(other.setData("/j/mine", null, -1).getEphemeralOwner(), zk.getSessionId());
            }
            while (next(events).getType() != EventType.NodeDataChanged) { }
        });
        tries("a silent session expires", (zk, events) -> {
            Client silent = open(1_000, new LinkedBlockingQueue<>());
            create(silent, "/j/silent", CreateMode.EPHEMERAL);
            zk.sync("/j", (code, path, context) -> { }, null);
            expect(zk.exists("/j/silent", true).getEphemeralOwner(), silent.getSessionId());
            silent.fallSilent();
            expect(next(events).getType(), EventType.NodeDeleted);
            BlockingQueue<WatchedEvent> late = new LinkedBlockingQueue<>();
            try (ZooKeeper again = new ZooKeeper(connect, 1_000, late::add, silent.getSessionId(), silent.getSessionPasswd())) {
                expect(next(late).getState(), KeeperState.Expired);
            }
        });
    }

    static class Client extends ZooKeeper {
        Client(int timeout, Watcher watcher) throws Exception { super(connect, timeout, watcher); }
        java.net.SocketAddress server() { return testableRemoteSocketAddress(); }
        /** Drops the connection, and leaves the session open. */
        void fallSilent() { cnxn.disconnect(); }
    }

    static Client open(int timeout, BlockingQueue<WatchedEvent> events) throws Exception {
        Client zk = new Client(timeout, events::add);
        expect(next(events).getState(), KeeperState.SyncConnected);
        return zk;
    }

    static WatchedEvent next(BlockingQueue<WatchedEvent> events) throws Exception {
        return Objects.requireNonNull(events.poll(30, TimeUnit.SECONDS), "no event within 30 s");
    }

    static String create(ZooKeeper zk, String path, CreateMode mode) throws Exception {
        return zk.create(path, null, ZooDefs.Ids.OPEN_ACL_UNSAFE, mode);
    }

    static KeeperException.Code refusal(Callable<?> call) throws Exception {
        try {
            call.call();
            return KeeperException.Code.OK;
        } catch (KeeperException refused) {
            return refused.code();
        }
    }

    static void expect(Object found, Object wanted) {
        if (!Objects.equals(found, wanted)) throw new AssertionError(found + " instead of " + wanted);
    }

    static void tries(String name, Feature feature) {
        BlockingQueue<WatchedEvent> events = new LinkedBlockingQueue<>();
        try (ZooKeeper zk = open(15_000, events)) {
            feature.run(zk, events);
            System.out.println(name + "|ok");
        } catch (Exception | AssertionError failure) {
            failure.printStackTrace();
            System.out.println(name + "|" + failure);
        }
    }
}
