package io.pbft.zookeeper.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Id;
import io.pbft.zookeeper.tree.Notice;
import io.pbft.zookeeper.tree.TreeDriver;
import io.pbft.zookeeper.tree.Write;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests how a front end receives the writes of another front end. */
class FeedTest {
    private static final long OTHER = 2;
    private static final int TICK_MILLIS = 20;

    private final TreeDriver tree = new TreeDriver();
    private final ArrayDeque<Runnable> answers = new ArrayDeque<>();
    private long now = 1_000_000;
    private int reads;

    private FrontEnd frontEnd = make(Long.MAX_VALUE);

    private FrontEnd make(long treeBytesMax) {
        return new FrontEnd(new FrontEnd.Settings(1, 0, treeBytesMax), () -> Bytes.wrap(new byte[16]), new Outside());
    }

    /** Plays the replicas. Their responses are delivered by {@link #settle}. */
    private final class Outside implements Effects {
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
        public void order(long question, Bytes operation) {
            tree.timeMillis = now;
            Bytes result = tree.apply(0, operation);
            answers.add(() -> frontEnd.answered(question, result, now));
        }

        @Override
        public void read(long question, Bytes operation, boolean upToDate) {
            reads++;
            answers.add(() -> frontEnd.answered(question, tree.query(0, operation), now));
        }

        @Override
        public void note(String what) {
            // No test inspects the log.
        }
    }

    private void settle() {
        frontEnd.settle(now);
        while (!answers.isEmpty()) {
            answers.remove().run();
            frontEnd.settle(now);
        }
    }

    private void pass(int seconds) {
        for (long end = now + seconds * 1_000L; now < end; now += TICK_MILLIS) {
            frontEnd.tick(now);
            settle();
        }
    }

    private Notice writeAtTheOther() {
        tree.open(OTHER, 40_000);
        return tree.notice.orElseThrow();
    }

    /** Registers a second front end and lets the front end under test load the tree. */
    private void begin(boolean told) {
        tree.beat(OTHER, now);
        frontEnd.told(told);
        pass(2);
        reads = 0;
    }

    @Test
    void whereTheClusterSaysWhatChangedNothingIsAskedUntilThen() {
        begin(true);
        pass(10);
        assertThat(reads).isZero();
        Notice notice = writeAtTheOther();
        frontEnd.changed(notice);
        settle();
        assertThat(reads).isOne();
        assertThat(frontEnd.place()).isEqualTo(notice.zxid());
    }

    @Test
    void whatIsNotToldComesWithTheNextHeartbeat() {
        begin(true);
        Notice notice = writeAtTheOther();
        pass(2);
        assertThat(frontEnd.place()).isEqualTo(notice.zxid());
    }

    @Test
    void whereTheClusterKeepsNoEventsItIsAskedAgainAndAgain() {
        begin(false);
        Notice notice = writeAtTheOther();
        pass(1);
        assertThat(reads).isGreaterThan(10);
        assertThat(frontEnd.place()).isEqualTo(notice.zxid());
    }

    @Test
    void aTreeThatIsTooLargeEndsTheFrontEnd() {
        frontEnd = make(2 << 20);
        begin(true);
        long session = tree.open(OTHER, 40_000);
        List<Acl> everybody = List.of(new Acl(Acl.READ, new Id(Id.WORLD, "anyone")));
        Optional<Bytes> data = Optional.of(Bytes.wrap(new byte[200_000]));
        assertThatThrownBy(() -> {
                    for (int i = 0; i < 20; i++) {
                        Write create = new Write.Create(Write.CREATE, "/n" + i, data, everybody, 0, -1);
                        tree.write(0, OTHER, session, 1, List.of(), create);
                        frontEnd.changed(tree.notice.orElseThrow());
                        settle();
                    }
                })
                .isInstanceOf(FrontEnd.TreeTooLarge.class)
                .hasMessageContaining("memory limit of 2 MiB");
        answers.clear();
        frontEnd = make(2 << 20);
        assertThatThrownBy(() -> pass(5)).as("a restarted front end").isInstanceOf(FrontEnd.TreeTooLarge.class);
    }
}
