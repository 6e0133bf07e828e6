package io.pbft.guest.front.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.guest.wire.GuestLimits;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.guest.wire.SocketInput;
import io.pbft.guest.wire.SocketOutput;
import io.pbft.guest.wire.StepResult;
import io.pbft.protocol.Limits;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ForwarderCoreTest {
    private static final int PORT = 80;
    private static final int NO_TIMER = Integer.MAX_VALUE;

    private final RecordedEffects effects = new RecordedEffects();
    private final ForwarderCore core = new ForwarderCore("web", PORT, effects);
    private long now;

    @BeforeEach
    void establishSession() {
        core.onConnected(1);
        assertThat(next().inputs()).isEmpty();
        complete();
        assertThat(next().inputs()).containsExactly(new SocketInput(1, PORT, Bytes.EMPTY, SocketInput.End.NONE));
        complete(accepted(1, 0, 1_000));
    }

    @Test
    void inputThatArrivesDuringAStepFormsTheNextStep() {
        core.onReceived(1, Bytes.utf8("a"));
        next();
        core.onReceived(1, Bytes.utf8("b"));
        core.onReceived(1, Bytes.utf8("c"));
        core.onConnected(2);
        assertIdle();
        complete(accepted(1, 1, 1_000));
        assertThat(next().inputs())
                .containsExactly(
                        input("bc", SocketInput.End.NONE), new SocketInput(2, PORT, Bytes.EMPTY, SocketInput.End.NONE));
    }

    @Test
    void stepWaitsForAClientThatHasJustReceivedOutput() {
        respondWhileASecondClientConnects(6);
        assertIdle();
        core.onReceived(1, Bytes.utf8("b"));
        assertThat(next().inputs()).extracting(SocketInput::connection).containsExactly(2, 1);
    }

    @ParameterizedTest
    @CsvSource({"6, 2", "3000, 5"})
    void silentClientDelaysAStepOnlyBriefly(long stepMillis, long delayMillis) {
        respondWhileASecondClientConnects(stepMillis);
        assertThat(core.poll(now)).isEqualTo(now + delayMillis);
        now += delayMillis;
        assertThat(next().inputs()).extracting(SocketInput::connection).containsExactly(2);
    }

    private void respondWhileASecondClientConnects(long stepMillis) {
        core.onReceived(1, Bytes.utf8("a"));
        next();
        core.onConnected(2);
        now += stepMillis;
        complete(new SocketOutput(1, 1, 1_000, Bytes.utf8("response"), SocketOutput.End.NONE));
    }

    @Test
    void inputsKeepTheOrderOfTheirArrival() {
        core.onConnected(2);
        core.onReceived(1, Bytes.utf8("a"));
        core.onReceived(2, Bytes.utf8("b"));
        assertThat(next().inputs()).extracting(SocketInput::connection).containsExactly(2, 1);
    }

    @Test
    void unacceptedInputIsSentAgainBeforeTheShutdown() {
        core.onReceived(1, Bytes.utf8("abc"));
        core.onInputEnded(1);
        next();
        complete(accepted(1, 1, 0));
        assertIdle();
        now += ForwarderCore.HEARTBEAT_MILLIS;
        assertThat(next().inputs()).containsExactly(input("", SocketInput.End.NONE));
        complete(accepted(1, 0, 10));
        assertThat(next().inputs()).containsExactly(input("bc", SocketInput.End.SHUTDOWN));
        complete(accepted(1, 2, 0));
        assertIdle();
    }

    @Test
    void unacceptedInputIsSentAgainBeforeTheClose() {
        core.onReceived(1, Bytes.utf8("abc"));
        core.onDisconnected(1);
        assertThat(next().inputs()).containsExactly(input("abc", SocketInput.End.NONE));
        complete(accepted(1, 1, 10));
        assertThat(next().inputs()).containsExactly(input("bc", SocketInput.End.NONE));
        complete(accepted(1, 2, 10));
        assertThat(next().inputs()).containsExactly(input("", SocketInput.End.CLOSE));
    }

    @Test
    void closeDoesNotWaitForAGuestThatHasStoppedReading() {
        core.onReceived(1, Bytes.utf8("abc"));
        core.onDisconnected(1);
        next();
        complete(accepted(1, 1, 0));
        assertThat(next().inputs()).containsExactly(input("", SocketInput.End.CLOSE));
    }

    @Test
    void stepWithoutAResultIsRepeatedUnchanged() {
        core.onReceived(1, Bytes.utf8("a"));
        GuestRequest.Step first = next();
        core.scheduleRetry(now);
        core.onReceived(1, Bytes.utf8("b"));
        assertIdle();
        now += ForwarderCore.RETRY_MILLIS;
        assertThat(next()).isEqualTo(first);
    }

    @Test
    void deferredStepIsRepeatedImmediately() {
        core.onReceived(1, Bytes.utf8("a"));
        GuestRequest.Step first = next();
        core.onStepCompleted(StepResult.DEFERRED, now);
        assertThat(next()).isEqualTo(first);
    }

    @Test
    void lostResultResetsAllConnectionsAndBeginsANewSession() {
        core.onReceived(1, Bytes.utf8("a"));
        long session = next().session();
        core.onStepCompleted(StepResult.OUT_OF_SEQUENCE, now);
        assertThat(effects.events).containsExactly("warn", "abort 1");
        assertThat(next()).isEqualTo(new GuestRequest.Step("web", session + 1, 0, List.of(), List.of(), false));
    }

    @Test
    void timersAreServedAtALimitedRate() {
        core.onReceived(1, Bytes.utf8("a"));
        next();
        core.onStepCompleted(new StepResult(true, false, 1, List.of(accepted(1, 1, 10))), now);
        assertThat(core.poll(now)).isEqualTo(now + ForwarderCore.TIMER_MILLIS_MIN);
        assertIdle();
        now += ForwarderCore.TIMER_MILLIS_MIN;
        assertThat(next().inputs()).isEmpty();
    }

    @Test
    void onlyNotificationsForTheOwnSessionStartAStep() {
        core.onEvent(GuestRequest.outputEventKey(2));
        assertIdle();
        core.onEvent(GuestRequest.outputEventKey(1));
        assertThat(next().inputs()).isEmpty();
    }

    @Test
    void outputIsFetchedOnceASlowClientHasCaughtUp() {
        core.setBlocked(1, true);
        now += ForwarderCore.HEARTBEAT_MILLIS;
        assertThat(next().blockedConnections()).containsExactly(1);
        complete();
        assertIdle();
        core.setBlocked(1, false);
        assertThat(next().blockedConnections()).isEmpty();
    }

    @Test
    void busyConnectionsTakeTurnsWithinTheSizeOfAnOperation() {
        TreeSet<Integer> served = new TreeSet<>();
        for (int connection = 2; connection < 8; connection++) {
            core.onConnected(connection);
            core.onReceived(connection, Bytes.wrap(new byte[4 * Connection.BUFFER_BYTES]));
            assertThat(core.wantsInput(connection)).isFalse();
        }
        for (int i = 0; i < 3; i++) {
            GuestRequest.Step step = next();
            assertThat(step.encode().size()).isLessThan(Limits.OPERATION_BYTES_MAX);
            step.inputs().forEach(input -> served.add(input.connection()));
            complete(step.inputs().stream()
                    .map(input -> accepted(input.connection(), input.data().size(), Connection.BUFFER_BYTES))
                    .toArray(SocketOutput[]::new));
        }
        assertThat(served).containsExactly(2, 3, 4, 5, 6, 7);
    }

    @ParameterizedTest
    @ValueSource(strings = {"accepted", "closed", "reset"})
    void inputOfAllConnectionsSharesOneLimit(String release) {
        Bytes read = Bytes.wrap(new byte[8 << 10]);
        int clients = 200;
        long buffered = 0;
        for (int connection = 2; connection < 2 + clients; connection++) {
            core.onConnected(connection);
            assertThat(core.wantsInput(connection))
                    .as("no client is locked out")
                    .isTrue();
            for (; core.wantsInput(connection); buffered += read.size()) {
                core.onReceived(connection, read);
            }
        }
        assertThat(buffered).isLessThan(ForwarderCore.INPUT_BYTES_MAX + (long) clients * read.size());

        next();
        if (release.equals("reset")) {
            core.onStepRejected("The guest was removed", now);
        } else {
            complete(IntStream.range(2, 10)
                    .mapToObj(connection -> release.equals("accepted")
                            ? accepted(connection, Connection.BUFFER_BYTES, 0)
                            : new SocketOutput(connection, 0, 0, Bytes.EMPTY, SocketOutput.End.CLOSE))
                    .toArray(SocketOutput[]::new));
        }
        core.onConnected(0);
        core.onReceived(0, read);
        assertThat(core.wantsInput(0)).isTrue();
    }

    @Test
    void connectionsBeyondTheLimitAreRejected() {
        for (int connection = 2; connection <= GuestLimits.CONNECTIONS_MAX; connection++) {
            assertThat(core.onConnected(connection)).isTrue();
        }
        assertThat(core.onConnected(0)).isFalse();
        assertThat(next().inputs()).hasSize(GuestLimits.STEP_CONNECTIONS_MAX);
    }

    private GuestRequest.Step next() {
        core.poll(now);
        assertThat(effects.steps).hasSize(1);
        return effects.steps.remove();
    }

    private void assertIdle() {
        core.poll(now);
        assertThat(effects.steps).isEmpty();
    }

    private void complete(SocketOutput... outputs) {
        core.onStepCompleted(new StepResult(true, false, NO_TIMER, List.of(outputs)), now);
    }

    private static SocketInput input(String data, SocketInput.End end) {
        return new SocketInput(1, 0, Bytes.utf8(data), end);
    }

    private static SocketOutput accepted(int connection, int bytes, int capacity) {
        return new SocketOutput(connection, bytes, capacity, Bytes.EMPTY, SocketOutput.End.NONE);
    }
}
