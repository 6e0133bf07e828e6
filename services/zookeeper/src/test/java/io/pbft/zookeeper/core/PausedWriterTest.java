package io.pbft.zookeeper.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.internal.Errors;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests clients whose pings the front end cannot read, because it has paused their connections. */
class PausedWriterTest {
    private static final int TIMEOUT_MILLIS = ConnectRequest.TIMEOUT_MILLIS_MAX;

    private final FrontEndDriver driver = new FrontEndDriver(4_000_000_000L);
    private final long writer = driver.openSession();

    private void write(long connection, int bytes) {
        driver.deliver(
                connection,
                driver.request(Opcodes.SET_DATA)
                        .string("/absent")
                        .buffer(Optional.of(Bytes.wrap(new byte[bytes])))
                        .i32(-1));
    }

    private void writeUntilPaused(long connection, int bytes) {
        driver.delaySessionWrites = true;
        while (!driver.frontEnd.decidePause(connection)) {
            write(connection, bytes);
        }
    }

    private int takePingReplies() {
        int count = 0;
        for (; driver.hasReply(writer); count++) {
            assertThat(driver.nextReply(writer).xid()).isEqualTo(Replies.PING_XID);
        }
        return count;
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 100_000})
    void pausedWriterGetsPingRepliesAndKeepsItsSession(int bytes) {
        writeUntilPaused(writer, bytes);
        driver.advance(TIMEOUT_MILLIS / 3 - 1_000);
        assertThat(takePingReplies()).isZero();
        driver.advance(2_000);
        assertThat(takePingReplies()).isOne();
        for (int third = 0; third < 3; third++) {
            driver.advance(TIMEOUT_MILLIS / 3 + 500);
            assertThat(takePingReplies()).isOne();
        }

        driver.delaySessionWrites = false;
        driver.advance(1_000);
        assertThat(driver.closed).isEmpty();
    }

    @Test
    void writerThatIsNotPausedGetsNoPingReplies() {
        driver.delaySessionWrites = true;
        write(writer, 10_000);
        write(writer, 10_000);
        assertThat(driver.frontEnd.decidePause(writer)).isFalse();

        driver.advance(TIMEOUT_MILLIS / 2);
        assertThat(takePingReplies()).isZero();
    }

    @Test
    void pausedWriterThatReceivesOtherFramesGetsNoPingReplies() {
        writeUntilPaused(writer, 100_000);
        for (int quarter = 0; quarter < 4; quarter++) {
            driver.advance(TIMEOUT_MILLIS / 4);
            assertThat(takePingReplies()).isZero();
            // The front end replies to this request immediately.
            driver.deliver(writer, driver.request(Opcodes.PING));
            assertThat(takePingReplies()).isOne();
        }
    }

    @Test
    void pingRepliesStopWithTheLeaseAndAreNotSavedForLater() {
        writeUntilPaused(writer, 100_000);
        driver.advance(TIMEOUT_MILLIS / 3 + 1_000);
        assertThat(takePingReplies()).isOne();

        driver.delayWrites = true;
        driver.advance(30_000);
        assertThat(takePingReplies()).isZero();

        driver.delayWrites = false;
        driver.advance(400);
        assertThat(takePingReplies()).isOne();
    }

    /** Each request could read a large node, and the replies would exceed the buffer limit together. */
    @Test
    void fewRequestsAreReadWithoutALease() {
        driver.delayWrites = true;
        driver.advance(30_000);
        while (!driver.frontEnd.decidePause(writer)) {
            driver.deliver(writer, driver.request(Opcodes.PING));
        }

        driver.delayWrites = false;
        driver.advance(400);
        assertThat(takePingReplies()).isEqualTo(Connection.DEFERRED_FRAMES_MAX);
        assertThat(driver.frontEnd.decidePause(writer)).isFalse();
    }

    @Test
    void silentWriterExpiresOneTimeoutAfterItsWritesHaveExecuted() {
        writeUntilPaused(writer, 100_000);
        driver.advance(10_000);
        driver.delaySessionWrites = false;

        driver.advance(TIMEOUT_MILLIS - 1_000);
        assertThat(driver.closed).isEmpty();
        driver.advance(2_000);
        assertThat(driver.closed).containsExactly(writer);
    }

    @Test
    void disconnectedWriterExpiresAlthoughItsWritesWereWaiting() {
        writeUntilPaused(writer, 100_000);
        driver.frontEnd.onDisconnected(writer, driver.now);
        driver.advance(TIMEOUT_MILLIS + 1_000);
        assertThat(driver.word("mntr")).contains("zk_global_sessions\t1\n");

        driver.delaySessionWrites = false;
        driver.settle();
        assertThat(driver.word("mntr")).contains("zk_global_sessions\t0\n");
    }

    @Test
    void sessionThatIsAboutToEndGetsNoPingReplies() {
        driver.delaySessionWrites = true;
        write(writer, 100_000);
        driver.advance(TIMEOUT_MILLIS + 1_000);
        writeUntilPaused(writer, 100_000);

        driver.advance(2_000);
        assertThat(takePingReplies()).isZero();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1_000, 10_000})
    void newSessionWaitsForFewOperationsEvenWithALargeHeap(int bytes) {
        List<Long> writers = Stream.generate(driver::openSession).limit(30).toList();
        writers.forEach(each -> writeUntilPaused(each, bytes));
        long newcomer = driver.connect("127.0.0.1");
        driver.requestSession(newcomer);

        int before = driver.orderedOperations;
        driver.delaySessionWrites = false;
        driver.settle();
        assertThat(driver.hasReply(newcomer)).isTrue();
        assertThat(driver.orderedOperations - before).isBetween(8, 14);
    }

    /** One write is in flight, and one may share the operation of the resumption. The larger writes are uploaded in parts. */
    @ParameterizedTest
    @ValueSource(ints = {200_000, 600_000})
    void heartbeatAndResumptionWaitForOneOperationOfABacklog(int bytes) {
        List<Long> writers = Stream.generate(driver::openSession).limit(30).toList();
        long zxid = driver.frontEnd.appliedZxid();
        int operations = driver.orderedOperations;
        driver.delaySessionWrites = true;
        writers.forEach(each -> write(each, bytes));
        driver.settle();
        long resumed = driver.resumeSession(writer);
        driver.deliver(resumed, driver.request(Opcodes.PING));
        driver.settle();
        assertThat(driver.orderedOperations - operations)
                .as("operations that precede a heartbeat")
                .isOne();

        driver.delaySessionWrites = false;
        driver.settle();
        driver.nextReply(resumed);
        assertThat(driver.nextReply(resumed).zxid() - zxid)
                .as("writes up to the resumption")
                .isBetween(1L, 3L);
        assertThat(writers).allMatch(each -> driver.nextReply(each).error() == Errors.NO_NODE);
        assertThat(driver.closed).containsExactly(writer);
    }
}
