import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.Election;
import io.etcd.jetcd.KV;
import io.etcd.jetcd.election.LeaderResponse;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.LeaseOption;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;

/** Uses each of jetcd's services against the server at ETCD_URL. Run by {@code tools/trials/run etcd jetcd}. */
public class JetcdTrial {
    public static void main(String[] args) {
        try (Client client = Client.builder().endpoints(System.getenv("ETCD_URL")).build()) {
            keys(client);
            leases(client);
            lock(client);
            election(client);
            var member = get(client.getClusterClient().listMember()).getMembers().get(0);
            check("member list", System.getenv("ETCD_URL"), member.getClientURIs().get(0).toString());
        } catch (Exception | AssertionError e) {
            e.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }

    static void keys(Client client) throws Exception {
        KV kv = client.getKVClient();
        long first = get(kv.put(bytes("k/1"), bytes("one"))).getHeader().getRevision();
        BlockingQueue<String> events = new LinkedBlockingQueue<>();
        WatchOption fromFirst = WatchOption.builder().isPrefix(true).withRevision(first).build();
        client.getWatchClient().watch(bytes("k/"), fromFirst, response -> response.getEvents()
                .forEach(event -> events.add(event.getEventType() + " " + event.getKeyValue().getKey())));

        var txn = get(kv.txn()
                .If(new Cmp(bytes("k/1"), Cmp.Op.EQUAL, CmpTarget.modRevision(first)))
                .Then(Op.put(bytes("k/2"), bytes("x".repeat(1_000_000)), PutOption.DEFAULT))
                .commit());
        check("transaction", true, txn.isSucceeded());
        check("large value", 1_000_000, get(kv.get(bytes("k/2"))).getKvs().get(0).getValue().size());
        var page = get(kv.get(bytes("k/"), GetOption.builder().isPrefix(true).withLimit(1).build()));
        check("limit", List.of(1, 2L, true), List.of(page.getKvs().size(), page.getCount(), page.isMore()));
        long last = get(kv.delete(bytes("k/1"))).getHeader().getRevision();
        for (String expected : List.of("PUT k/1", "PUT k/2", "DELETE k/1")) {
            check("watch event", expected, events.poll(30, SECONDS));
        }

        get(kv.compact(last));
        var compacted = kv.get(bytes("k/1"), GetOption.builder().withRevision(first).build())
                .handle((response, error) -> String.valueOf(error));
        check("compacted read", true, get(compacted).contains("required revision has been compacted"));
    }

    static void leases(Client client) throws Exception {
        var leases = client.getLeaseClient();
        long id = grant(client);
        get(client.getKVClient().put(bytes("leased"), bytes("v"), PutOption.builder().withLeaseId(id).build()));
        check("keep-alive", 600L, get(leases.keepAliveOnce(id)).getTTL());
        var state = get(leases.timeToLive(id, LeaseOption.builder().withAttachedKeys().build()));
        check("attached keys", List.of(bytes("leased")), state.getKeys());
        get(leases.revoke(id));
        check("revoke", 0L, get(client.getKVClient().get(bytes("leased"))).getCount());
    }

    /** Four threads increment a counter without a transaction, so a failure of mutual exclusion loses an update. */
    static void lock(Client client) throws Exception {
        KV kv = client.getKVClient();
        get(kv.put(bytes("counter"), bytes("")));
        var threads = Executors.newFixedThreadPool(4);
        List<Future<?>> workers = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            workers.add(threads.submit(() -> {
                var lock = get(client.getLockClient().lock(bytes("mutex"), grant(client)));
                get(kv.put(bytes("counter"), get(kv.get(bytes("counter"))).getKvs().get(0).getValue().concat(bytes("+"))));
                return get(client.getLockClient().unlock(lock.getKey()));
            }));
        }
        for (Future<?> worker : workers) {
            worker.get(60, SECONDS);
        }
        check("lock", 20, get(kv.get(bytes("counter"))).getKvs().get(0).getValue().size());
    }

    static void election(Client client) throws Exception {
        Election election = client.getElectionClient();
        var leader = get(election.campaign(bytes("vote"), grant(client), bytes("a"))).getLeader();
        BlockingQueue<String> observed = new LinkedBlockingQueue<>();
        election.observe(bytes("vote"), new Election.Listener() {
            public void onNext(LeaderResponse response) {
                observed.add(response.getKv().getValue().toString());
            }

            public void onError(Throwable error) {
                observed.add(error.toString());
            }

            public void onCompleted() {}
        });
        check("observed leader", "a", observed.poll(30, SECONDS));
        var rival = election.campaign(bytes("vote"), grant(client), bytes("c"));
        get(election.proclaim(leader, bytes("b")));
        check("observed proclamation", "b", observed.poll(30, SECONDS));
        check("rival waits", false, rival.isDone());
        get(election.resign(leader));
        check("successor", get(rival).getLeader().getKey(), get(election.leader(bytes("vote"))).getKv().getKey());
        check("observed successor", "c", observed.poll(30, SECONDS));
    }

    static long grant(Client client) throws Exception {
        return get(client.getLeaseClient().grant(600)).getID();
    }

    static <T> T get(CompletableFuture<T> future) throws Exception {
        return future.get(30, SECONDS);
    }

    static ByteSequence bytes(String text) {
        return ByteSequence.from(text, UTF_8);
    }

    static void check(String what, Object expected, Object actual) {
        if (!expected.equals(actual)) {
            throw new AssertionError(what + ": expected " + expected + ", found " + actual);
        }
        System.out.println("ok: " + what);
    }
}
