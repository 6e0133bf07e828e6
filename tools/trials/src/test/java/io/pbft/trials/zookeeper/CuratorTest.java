package io.pbft.trials.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.framework.recipes.shared.SharedCount;
import org.apache.curator.retry.RetryOneTime;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests Apache Curator recipes with two clients on pbft. */
class CuratorTest {
    private static final int PATIENCE_SECONDS = 120;
    private static final int SESSION_MILLIS = 40_000;

    private static ServerPair servers;

    private CuratorFramework one;
    private CuratorFramework two;

    @BeforeAll
    static void startServers() throws Exception {
        servers = new ServerPair();
    }

    @AfterAll
    static void stopServers() {
        servers.close();
    }

    @BeforeEach
    void connect() {
        one = client();
        two = client();
    }

    @AfterEach
    void disconnect() {
        one.close();
        two.close();
    }

    private static CuratorFramework client() {
        CuratorFramework client = CuratorFrameworkFactory.newClient(
                servers.pbftAddress(), SESSION_MILLIS, SESSION_MILLIS, new RetryOneTime(100));
        client.start();
        return client;
    }

    @Test
    void leaderLatchTransfersLeadership() throws Exception {
        LeaderLatch first = new LeaderLatch(one, "/leader", "first");
        LeaderLatch second = new LeaderLatch(two, "/leader", "second");
        first.start();
        assertThat(first.await(PATIENCE_SECONDS, TimeUnit.SECONDS)).isTrue();
        second.start();
        assertThat(second.hasLeadership()).isFalse();
        first.close();
        assertThat(second.await(PATIENCE_SECONDS, TimeUnit.SECONDS)).isTrue();
        second.close();
    }

    @Test
    void mutexIsExclusive() throws Exception {
        InterProcessMutex held = new InterProcessMutex(one, "/mutex");
        InterProcessMutex wanted = new InterProcessMutex(two, "/mutex");
        held.acquire();
        assertThat(wanted.acquire(1, TimeUnit.SECONDS)).isFalse();
        held.release();
        assertThat(wanted.acquire(PATIENCE_SECONDS, TimeUnit.SECONDS)).isTrue();
        wanted.release();
    }

    @Test
    void readLocksAreSharedAndExcludeWriters() throws Exception {
        InterProcessReadWriteLock here = new InterProcessReadWriteLock(one, "/read-write");
        InterProcessReadWriteLock there = new InterProcessReadWriteLock(two, "/read-write");
        here.readLock().acquire();
        assertThat(there.readLock().acquire(PATIENCE_SECONDS, TimeUnit.SECONDS)).isTrue();
        there.readLock().release();
        assertThat(there.writeLock().acquire(1, TimeUnit.SECONDS)).isFalse();
        here.readLock().release();
        assertThat(there.writeLock().acquire(PATIENCE_SECONDS, TimeUnit.SECONDS))
                .isTrue();
        there.writeLock().release();
    }

    @Test
    void semaphoreLimitsLeases() throws Exception {
        InterProcessSemaphoreV2 here = new InterProcessSemaphoreV2(one, "/semaphore", 2);
        InterProcessSemaphoreV2 there = new InterProcessSemaphoreV2(two, "/semaphore", 2);
        var first = here.acquire();
        var second = there.acquire();
        assertThat(there.acquire(1, TimeUnit.SECONDS)).isNull();
        here.returnLease(first);
        var third = there.acquire(PATIENCE_SECONDS, TimeUnit.SECONDS);
        assertThat(third).isNotNull();
        there.returnAll(List.of(second, third));
    }

    @Test
    void cacheObservesWritesOfAnotherClient() throws Exception {
        BlockingQueue<String> seen = new LinkedBlockingQueue<>();
        one.create().forPath("/cached");
        try (CuratorCache cache = CuratorCache.build(one, "/cached")) {
            cache.listenable().addListener((type, before, after) -> seen.add(type.name()));
            cache.start();
            assertThat(seen.poll(PATIENCE_SECONDS, TimeUnit.SECONDS)).isEqualTo("NODE_CREATED");
            two.create().forPath("/cached/child", bytes("a"));
            assertThat(seen.poll(PATIENCE_SECONDS, TimeUnit.SECONDS)).isEqualTo("NODE_CREATED");
            two.setData().forPath("/cached/child", bytes("b"));
            assertThat(seen.poll(PATIENCE_SECONDS, TimeUnit.SECONDS)).isEqualTo("NODE_CHANGED");
            two.delete().forPath("/cached/child");
            assertThat(seen.poll(PATIENCE_SECONDS, TimeUnit.SECONDS)).isEqualTo("NODE_DELETED");
        }
    }

    @Test
    void aQueueKeepsItsOrder() throws Exception {
        SimpleDistributedQueue in = new SimpleDistributedQueue(one, "/queue");
        SimpleDistributedQueue out = new SimpleDistributedQueue(two, "/queue");
        for (String item : List.of("a", "b", "c")) {
            assertThat(in.offer(bytes(item))).isTrue();
        }
        for (String item : List.of("a", "b", "c")) {
            assertThat(out.take()).isEqualTo(bytes(item));
        }
    }

    @Test
    void aBarrierWaitsForBoth() throws Exception {
        DistributedDoubleBarrier here = new DistributedDoubleBarrier(one, "/barrier", 2);
        DistributedDoubleBarrier there = new DistributedDoubleBarrier(two, "/barrier", 2);
        CompletableFuture<Boolean> entered = CompletableFuture.supplyAsync(() -> enterAndLeave(here));
        assertThat(enterAndLeave(there)).isTrue();
        assertThat(entered.get(PATIENCE_SECONDS, TimeUnit.SECONDS)).isTrue();
    }

    private static boolean enterAndLeave(DistributedDoubleBarrier barrier) {
        try {
            return barrier.enter(PATIENCE_SECONDS, TimeUnit.SECONDS)
                    && barrier.leave(PATIENCE_SECONDS, TimeUnit.SECONDS);
        } catch (Exception e) {
            throw new AssertionError(e);
        }
    }

    @Test
    void countersAreSharedBetweenClients() throws Exception {
        DistributedAtomicLong here = new DistributedAtomicLong(one, "/atomic", new RetryOneTime(100));
        DistributedAtomicLong there = new DistributedAtomicLong(two, "/atomic", new RetryOneTime(100));
        Set<Long> values = new TreeSet<>();
        for (int i = 0; i < 10; i++) {
            values.add(here.increment().postValue());
            values.add(there.increment().postValue());
        }
        assertThat(values).hasSize(20).contains(1L, 20L);
        try (SharedCount shared = new SharedCount(one, "/shared", 7)) {
            shared.start();
            assertThat(shared.trySetCount(shared.getVersionedValue(), 8)).isTrue();
            assertThat(shared.getCount()).isEqualTo(8);
        }
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.US_ASCII);
    }
}
