package io.pbft.client.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.Request;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs calls with large results in virtual time, while replica 2 withholds, delays or falsifies its results. */
class LateResultsTest {
    private static final int FAULTY = 2;
    private static final int CALLS = 100;
    private static final int ROUND_TRIP_MILLIS = 2;
    private static final Bytes RESULT = Bytes.wrap(new byte[10_000]);
    private static final Bytes LIE = Bytes.wrap(new byte[10_001]);

    enum Fault {
        NONE(0),
        SILENT(1_000_000),
        BELOW_ONE_TICK(9),
        BELOW_FETCH_DELAY(15),
        BELOW_READ_TIMEOUT(230),
        OMITS_RESULT(0),
        LIES(0);

        final int resultDelayMillis;

        Fault(int resultDelayMillis) {
            this.resultDelayMillis = resultDelayMillis;
        }
    }

    private final TestCluster cluster = new TestCluster(4);
    private final ClientCoreConfig config = ClientCoreConfig.of(0, cluster.quorum(), ProtocolParameters.DEFAULT);
    private final ClientCore core = new ClientCore(config, 1_000);
    private final Effects effects = new Effects();
    private final TreeMap<Long, List<Input>> arrivals = new TreeMap<>();
    private final Map<Long, Request> requests = new HashMap<>();
    private final int[] fullResultsAsked = new int[4];
    private Fault fault = Fault.NONE;
    private int transferMillis;
    private long now;
    private long ticket;
    private boolean completed;

    static Stream<Arguments> scenarios() {
        return Arrays.stream(Fault.values())
                .filter(fault -> fault != Fault.NONE)
                .flatMap(fault -> Stream.of(
                        Arguments.of(fault, true, true),
                        Arguments.of(fault, true, false),
                        Arguments.of(fault, false, true),
                        Arguments.of(fault, false, false)));
    }

    @ParameterizedTest(name = "{0}, read {1}, trusted {2}")
    @MethodSource("scenarios")
    void faultyReplicaDelaysFewCallsAndNoneForLong(Fault injected, boolean read, boolean trusted) {
        step(new Input.TrustChanged(trusted ? FAULTY : -1));
        call(read);
        fault = injected;

        LongSummaryStatistics latencies =
                Stream.generate(() -> call(read)).limit(CALLS).mapToLong(x -> x).summaryStatistics();

        assertThat(fullResultsAsked[FAULTY]).as("calls that depended on it").isBetween(1, 3);
        assertThat(latencies.getMax())
                .isLessThanOrEqualTo(config.fetchDelayTicks() * config.tickMillis() + 2 * ROUND_TRIP_MILLIS);
    }

    @Test
    void trustedReplicaIsDesignatedAgainAfterItRecovers() {
        step(new Input.TrustChanged(FAULTY));
        call(true);
        fault = Fault.SILENT;
        call(true);
        fault = Fault.NONE;
        for (int tick = 0; tick < 100 * config.fetchDelayTicks(); tick++) {
            step(new Input.Tick());
        }
        Arrays.fill(fullResultsAsked, 0);

        for (int i = 0; i < 10; i++) {
            call(true);
        }

        assertThat(fullResultsAsked).containsExactly(0, 0, 10, 0);
    }

    @Test
    void readsOverUniformlySlowLinksKeepRotatingAndRarelyFetchACopy() {
        call(true);
        transferMillis = 100;

        for (int i = 0; i < CALLS; i++) {
            call(true);
        }

        assertThat(Arrays.stream(fullResultsAsked).sum()).isBetween(CALLS, CALLS + 4);
        assertThat(Arrays.stream(fullResultsAsked).min().orElseThrow()).isGreaterThan(CALLS / 5);
        assertThat(core.report().readFallbacks()).isZero();
    }

    /** Returns the latency in virtual milliseconds. The first call makes the client expect large results. */
    private long call(boolean read) {
        long start = now;
        completed = false;
        step(read ? new Input.Read(++ticket, Bytes.EMPTY, true) : new Input.Submit(++ticket, Bytes.EMPTY));
        while (!completed) {
            assertThat(++now - start).isLessThan(10_000);
            if (now % config.tickMillis() == 0) {
                step(new Input.Tick());
            }
            Optional.ofNullable(arrivals.remove(now)).ifPresent(inputs -> inputs.forEach(this::step));
        }
        if (ticket == 1) {
            Arrays.fill(fullResultsAsked, 0);
        }
        return now - start;
    }

    private void step(Input input) {
        core.step(input, effects);
        for (Effect effect : effects.drain()) {
            if (effect instanceof Effect.SendRequest send) {
                Request request = send.request();
                requests.put(request.firstNumber(), request);
                for (int replica = 0; replica < 4; replica++) {
                    answer(replica, request, request.replier() < 0 || request.replier() == replica);
                }
            } else if (effect instanceof Effect.SendUnsigned send) {
                if (send.message() instanceof ReplyFetch fetch) {
                    answer(send.to(), requests.get(fetch.number()), true);
                } else {
                    answer(send.to(), send.message(), ((ReadRequest) send.message()).fullResult());
                }
            } else if (effect instanceof Effect.CompleteRead done) {
                assertThat(done.reply().result()).isEqualTo(RESULT);
                completed = true;
            } else if (effect instanceof Effect.CompleteOperation) {
                completed = true;
            }
        }
    }

    /** Except for a silent one, the faulty replica behaves correctly unless it is asked for the full result. */
    private void answer(int replica, Object question, boolean full) {
        fullResultsAsked[replica] += full ? 1 : 0;
        Fault applied = replica == FAULTY && (full || fault == Fault.SILENT) ? fault : Fault.NONE;
        // A false digest without bytes cannot complete a write, even if the client trusts the replica.
        boolean hasBytes =
                full && applied != Fault.OMITS_RESULT && (applied != Fault.LIES || question instanceof ReadRequest);
        Bytes result = applied == Fault.LIES ? LIE : RESULT;
        Message reply = question instanceof ReadRequest read
                ? new ReadReply(
                        read.nonce(),
                        7,
                        TestCluster.TIME,
                        Outcome.EXECUTED,
                        Digest.of(result),
                        hasBytes ? Optional.of(result) : Optional.empty())
                : cluster.reply(replica, 0, (Request) question, 7, operation -> result, hasBytes);
        long arrival = now + ROUND_TRIP_MILLIS + applied.resultDelayMillis + (full ? transferMillis : 0);
        arrivals.computeIfAbsent(arrival, time -> new ArrayList<>())
                .add(new Input.Received(cluster.verified(replica, reply)));
    }
}
