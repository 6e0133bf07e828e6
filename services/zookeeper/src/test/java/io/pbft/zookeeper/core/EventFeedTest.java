package io.pbft.zookeeper.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Id;
import io.pbft.zookeeper.tree.Write;
import io.pbft.zookeeper.tree.internal.ChangeNotice;
import io.pbft.zookeeper.tree.internal.TreeDriver;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests how a front end receives the writes of another front end. */
class EventFeedTest {
    private static final long OTHER = 2;
    private static final int TICK_MILLIS = 20;

    private final TreeDriver tree = new TreeDriver();
    private final ArrayDeque<Runnable> answers = new ArrayDeque<>();
    private long now = 1_000_000;
    private int reads;

    private FrontEnd frontEnd = newFrontEnd(Long.MAX_VALUE);

    private FrontEnd newFrontEnd(long treeBytesMax) {
        return new FrontEnd(
                FrontEndDriver.settings(1, 0, treeBytesMax), () -> Bytes.wrap(new byte[16]), new FakeCluster());
    }

    /** Plays the replicas. Their responses are delivered by {@link #settle}. */
    private final class FakeCluster implements Effects {
        @Override
        public void send(long connection, ByteBuffer frame) {
            throw new AssertionError("No client is connected");
        }

        @Override
        public void close(long connection) {
            throw new AssertionError("No client is connected");
        }

        @Override
        public void abort(long connection) {
            close(connection);
        }

        @Override
        public void submit(long requestId, Bytes operation) {
            tree.timeMillis = now;
            Bytes result = tree.apply(0, operation);
            answers.add(() -> frontEnd.onResponse(requestId, result, now));
        }

        @Override
        public void read(long requestId, Bytes operation, boolean upToDate) {
            // The probes of an idle front end read no events.
            reads += upToDate ? 0 : 1;
            answers.add(() -> frontEnd.onResponse(requestId, tree.query(0, operation), now));
        }

        @Override
        public void log(String message) {
            // No test inspects the log.
        }
    }

    private void settle() {
        frontEnd.processPending(now);
        while (!answers.isEmpty()) {
            answers.remove().run();
            frontEnd.processPending(now);
        }
    }

    private void advance(int seconds) {
        for (long end = now + seconds * 1_000L; now < end; now += TICK_MILLIS) {
            frontEnd.tick(now);
            settle();
        }
    }

    private ChangeNotice writeAtOtherFrontEnd() {
        tree.open(OTHER, 40_000);
        return tree.notice.orElseThrow();
    }

    /** Registers a second front end and lets the front end under test load the tree. */
    private void begin(boolean notifications) {
        tree.beat(OTHER, now);
        frontEnd.setSubscribed(notifications);
        advance(2);
        reads = 0;
    }

    @Test
    void readsLogOnlyAfterNotification() {
        begin(true);
        advance(10);
        assertThat(reads).isZero();
        ChangeNotice notice = writeAtOtherFrontEnd();
        frontEnd.onTreeChanged(notice);
        settle();
        assertThat(reads).isOne();
        assertThat(frontEnd.appliedZxid()).isEqualTo(notice.zxid());
    }

    @Test
    void nextProbeRecoversMissedNotification() {
        begin(true);
        ChangeNotice notice = writeAtOtherFrontEnd();
        advance(2);
        assertThat(frontEnd.appliedZxid()).isEqualTo(notice.zxid());
    }

    @Test
    void pollsIfNotificationsAreUnavailable() {
        begin(false);
        ChangeNotice notice = writeAtOtherFrontEnd();
        advance(1);
        assertThat(reads).isGreaterThan(10);
        assertThat(frontEnd.appliedZxid()).isEqualTo(notice.zxid());
    }

    @Test
    void stopsIfTreeExceedsMemoryLimit() {
        frontEnd = newFrontEnd(2 << 20);
        begin(true);
        long session = tree.open(OTHER, 40_000);
        List<Acl> acl = List.of(new Acl(Acl.READ, new Id(Id.WORLD, "anyone")));
        Optional<Bytes> data = Optional.of(Bytes.wrap(new byte[200_000]));
        assertThatThrownBy(() -> {
                    for (int i = 0; i < 20; i++) {
                        Write create = new Write.Create(Write.CREATE, "/n" + i, data, acl, 0, -1);
                        tree.write(0, OTHER, session, 1, List.of(), create);
                        frontEnd.onTreeChanged(tree.notice.orElseThrow());
                        settle();
                    }
                })
                .isInstanceOf(FrontEnd.TreeTooLarge.class)
                .hasMessageContaining("memory limit of 2 MiB");
        answers.clear();
        frontEnd = newFrontEnd(2 << 20);
        assertThatThrownBy(() -> advance(5)).as("a restarted front end").isInstanceOf(FrontEnd.TreeTooLarge.class);
    }
}
