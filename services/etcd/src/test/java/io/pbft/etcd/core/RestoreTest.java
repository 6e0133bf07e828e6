package io.pbft.etcd.core;

import static io.pbft.crypto.Bytes.utf8;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Watch.WatchCreateRequest;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.replica.host.limits.ClusterRules;
import io.pbft.replica.host.limits.HostContext;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the revision of a state that has been restored from a backup. */
class RestoreTest {
    private static final long NOW = Instant.parse("2027-01-01T00:00:00Z").toEpochMilli();

    private final LocalCluster cluster = new LocalCluster();

    private static long restore(LocalCluster backup, long nowMillis) {
        return EtcdMachine.advanceAfterRestore(backup.state, nowMillis).orElseThrow();
    }

    @Test
    void watchThatResumesAfterTheBackupIsCanceledAsCompacted() {
        long saved = cluster.put("k", "saved");
        long revision = restore(cluster, NOW);
        WatchCreateRequest resume =
                new WatchCreateRequest(utf8("k"), Bytes.EMPTY, saved + 21, false, List.of(), false, 0, false);
        assertThat(cluster.watch().send(resume).get(1).compactRevision()).isEqualTo(revision);
        cluster.advance(5_000);
        assertThat(cluster.get("k").kvs().get(0).modRevision()).isEqualTo(saved);
        assertThat(cluster.put("k", "new")).isEqualTo(revision + 1);
    }

    @Test
    void unusedStoreServesWritesAndWatchesAfterItsRevisionHasAdvanced() {
        cluster.state.scan(Bytes.EMPTY, Bytes.EMPTY, 100).forEach(entry -> cluster.state.delete(entry.key()));
        long revision =
                HostContext.runWith(new ClusterRules(true, true, true, true, false), () -> cluster.put("k", "v"));
        assertThat(revision).isGreaterThan(1_000_000_000);
        cluster.advance(5_000);
        WatchCreateRequest watch =
                new WatchCreateRequest(utf8("k"), Bytes.EMPTY, revision, false, List.of(), false, 0, false);
        assertThat(cluster.watch().send(watch).get(1).events()).hasSize(1);
    }

    @Test
    void laterRestoreOfTheSameBackupExceedsTheRevisionsOfAnEarlierOne() {
        long hourOfWrites = 3_600 * 20_000L;
        assertThat(restore(new LocalCluster(), NOW + 3_600_000)).isGreaterThan(restore(cluster, NOW) + hourOfWrites);
    }

    @Test
    void revisionAdvancesAndStaysUsableWithAWrongClock() {
        assertThat(restore(cluster, 0)).isGreaterThan(1_000_000_000);
        long revision = restore(cluster, NOW * 100);
        cluster.put("k", "v");
        assertThat(cluster.get("k").kvs().get(0).modRevision()).isEqualTo(revision + 1);
    }

    @Test
    void largeDeleteThatTheBackupInterruptedIsCompleted() {
        cluster.fill(12_000, 0, 0);
        cluster.txn(List.of(new DeleteRangeRequest(utf8("k"), utf8("l"), false)));
        restore(cluster, NOW);
        assertThat(cluster.range(RangeRequest.of(utf8("k"), utf8("l"), 1, 0)).count())
                .isZero();
        cluster.advance(10_000);
        assertThat(cluster.status().dbSize()).isZero();
    }
}
