package io.pbft.etcd.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.PutResponse;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RangeResponse;
import org.junit.jupiter.api.Test;

/** Tests when the front end sends the calls that it has collected. */
class BatchingTest {
    private static final Bytes KEY = Bytes.utf8("k");

    private final LocalCluster cluster = new LocalCluster();

    @Test
    void readWaitsOnlyIfThePreviousCommandIsRecent() {
        read();
        read();
        assertThat(cluster.sent).hasSize(1);
        pass(10);
        assertThat(cluster.sent).hasSize(2);
        pass(10);
        read();
        assertThat(cluster.sent).hasSize(3);
    }

    @Test
    void returningCallersShareOneCommandWithTheQueuedWrites() {
        put(30);
        put(20);
        completeAfter(6);
        put(29);
        assertThat(cluster.sent).isEmpty();
        put(1);
        assertThat(cluster.sent).hasSize(1);
    }

    @Test
    void unusedDelayEndsAndIsNotRepeated() {
        put(30);
        put(20);
        completeAfter(6);
        assertThat(cluster.core.flushDeadlineMillis()).isEqualTo(cluster.nowMillis + 6);
        pass(5);
        assertThat(cluster.sent).isEmpty();
        pass(1);

        put(1);
        completeAfter(6);
        assertThat(cluster.sent).hasSize(1);
    }

    @Test
    void smallCommandDelaysNothing() {
        put(7);
        put(1);
        completeAfter(6);
        assertThat(cluster.sent).hasSize(1);
    }

    private void read() {
        cluster.<RangeResponse>start(callback -> cluster.core.range(RangeRequest.of(KEY), callback));
        cluster.core.flush();
    }

    private void put(int count) {
        for (int i = 0; i < count; i++) {
            cluster.<PutResponse>start(callback -> cluster.core.put(PutRequest.of(KEY, KEY, 0), callback));
        }
        cluster.core.flush();
    }

    private void completeAfter(long millis) {
        pass(millis);
        assertThat(cluster.sent).hasSize(1);
        LocalCluster.SentCommand command = cluster.sent.remove();
        cluster.core.onResponse(command.id(), cluster.execute(command));
        cluster.core.flush();
    }

    private void pass(long millis) {
        cluster.nowMillis += millis;
        cluster.core.tick(cluster.nowMillis);
        cluster.core.flush();
    }
}
