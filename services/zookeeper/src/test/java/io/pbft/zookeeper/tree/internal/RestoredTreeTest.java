package io.pbft.zookeeper.tree.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Signature;
import io.pbft.zookeeper.mirror.LogEventAssembler;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Write;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests the zxids and sessions of a tree that has been restored from a backup. */
class RestoredTreeTest {
    private static final long NOW = Instant.parse("2027-01-01T00:00:00Z").toEpochMilli();
    private static final long NEW_FRONT_END = 8;
    private static final Write LOCK = new Write.Create(Write.CREATE, "/lock", Optional.empty(), Acl.OPEN, 1, -1);

    private final TreeDriver tree = new TreeDriver();

    private static long restoredZxid(TreeDriver backup, long nowMillis) {
        backup.beat(TreeDriver.FRONT_END_ID, 0);
        RestoredTree.advance(backup.state, nowMillis);
        return backup.beat(NEW_FRONT_END, 0).zxid();
    }

    @Test
    void laterRestoreOfTheSameBackupExceedsTheZxidsOfAnEarlierOne() {
        long hourOfWrites = 3_600 * 1_000_000L;
        assertThat(restoredZxid(new TreeDriver(), NOW + 3_600_000))
                .isGreaterThan(restoredZxid(tree, NOW) + hourOfWrites);
    }

    @Test
    void zxidAdvancesAndFitsIntoASessionIdWithAWrongClock() {
        long behind = restoredZxid(tree, 0);
        long ahead = restoredZxid(tree, NOW * 100);
        assertThat(behind).isEqualTo(2L << 32);
        assertThat(restoredZxid(tree, NOW)).isGreaterThan(ahead).isLessThan(1L << 56);
    }

    @Test
    void differentServiceOfTheSameNameIsUnchanged() {
        Bytes value = Bytes.utf8("text".repeat(100));
        tree.state.put(Keys.COUNTERS, value);

        RestoredTree.advance(tree.state, NOW);

        assertThat(tree.state.get(Keys.COUNTERS)).contains(value);
    }

    @Test
    void logContinuesAtTheNewZxid() {
        tree.beat(TreeDriver.FRONT_END_ID, 0);
        for (int i = 0; i < 3 * TreeLog.ZXIDS_PER_BLOCK; i++) {
            tree.open(TreeDriver.FRONT_END_ID, 4_000);
        }
        long zxid = restoredZxid(tree, NOW + 1);
        assertThat(tree.state.scan(Keys.LOG, Bytes.EMPTY, 1)).isEmpty();

        long session = tree.open(NEW_FRONT_END, 4_000);
        LogEventAssembler log = new LogEventAssembler(zxid);
        TreeResult.Page page =
                TreeResult.Page.decode(tree.query(0, log.nextRequest().encode()));
        assertThat(page.oldestZxid()).isEqualTo(zxid + 1);
        assertThat(log.addPage(page)).extracting(TreeEvent::session).containsExactly(session);
    }

    @Test
    void oldSessionsCannotResumeAndKeepTheirLocksUntilTheyExpire() {
        tree.beat(TreeDriver.FRONT_END_ID, 0);
        List<Long> sessions = Stream.generate(() -> tree.open(TreeDriver.FRONT_END_ID, 4_000))
                .limit(300)
                .toList();
        tree.write(sessions.get(0), LOCK);
        restoredZxid(tree, NOW);

        Signature unused = Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE);
        Write resume = new Write.MoveSession(4_000, TreeDriver.KEY, unused);
        assertThat(sessions)
                .extracting(session -> tree.write(0, NEW_FRONT_END, session, 0, List.of(), resume)
                        .error())
                .containsOnly(Errors.SESSION_EXPIRED);
        assertThat(tree.load().find("/lock")).isPresent();
        for (int second = 0; second < 10; second++) {
            tree.timeMillis += 1_000;
            tree.beat(NEW_FRONT_END, tree.timeMillis);
        }
        assertThat(tree.load().find("/lock")).isEmpty();
    }
}
