package io.pbft.replica.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.ReplicaHeap;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class ReadThrottleTest {
    /** A client orders a read after waiting for a quarter of the request timeout. */
    private static final int PATIENCE_TICKS =
            ProtocolParameters.DEFAULT.requestTimeoutMillis() / 4 / ProtocolParameters.DEFAULT.tickMillis();

    private static final Bytes KEY = Bytes.utf8("k");
    private static final int LARGE = Limits.RESULT_BYTES_MAX;
    private static final int TICKS = 1_000;
    private static final long ROOM = TICKS * ReadThrottle.BYTES_PER_TICK_MAX;

    private final ReadThrottle room =
            new ReadThrottle(ProtocolParameters.DEFAULT, ReadThrottle.BYTES_PER_TICK_MAX, ReplicaHeap.LARGEST.reads());

    /** The bytes that each client received in time. */
    private final Map<Integer, Long> read = new HashMap<>();

    /** A pending read and the tick in which it was sent. */
    private record PendingRead(int client, int tick) {}

    private final TreeMap<Long, PendingRead> inFlight = new TreeMap<>();
    private long nonce;
    private int inVain;
    private int resultBytes = LARGE;
    private long readInTick;

    private int answer(Effect.RunQuery query) {
        if (inFlight.remove(query.nonce()) == null) {
            inVain++;
        } else {
            read.merge(query.client(), (long) resultBytes, Long::sum);
        }
        readInTick += resultBytes;
        return resultBytes;
    }

    @Test
    void expensiveQueryBlocksOtherClientsOnlyForItsTick() {
        room.charge(1, 40_000_000);
        room.tick(query -> 0);
        assertThat(isAdmitted(1)).isFalse();
        assertThat(isAdmitted(2)).isTrue();
    }

    @Test
    void primaryLimitsAStreamOfQueriesJustBelowOneTickOfWork() {
        int admitted = 0;
        while (admitted < 100 && isAdmitted(1)) {
            admitted++;
            room.chargeLongQuery(1, 1_990_000, true);
            for (int tick = 0; tick < 4; tick++) {
                room.tick(query -> 0);
            }
        }
        assertThat(admitted).isEqualTo(21);
    }

    @Test
    void onlyThePrimaryWeightsShortQueries() {
        for (int query = 0; query < 2; query++) {
            room.chargeLongQuery(1, 490_000, true);
            room.chargeLongQuery(2, 490_000, false);
        }
        assertThat(isAdmitted(1)).isFalse();
        assertThat(isAdmitted(2)).isTrue();
    }

    @Test
    void longQueriesOnThePrimaryBlockOnlyTheirClientForALimitedTime() {
        room.chargeLongQuery(2, 10_000_000_000L, false);
        assertThat(isAdmitted(2)).isFalse();
        room.chargeLongQuery(1, 10_000_000, true);
        room.chargeLongQuery(1, 10_000_000_000L, true);
        for (int tick = 0; tick < TICKS; tick++) {
            room.tick(query -> 0);
        }
        assertThat(isAdmitted(1)).isFalse();
        assertThat(isAdmitted(2)).isTrue();
        for (int tick = 0; tick < 10 * TICKS; tick++) {
            room.tick(query -> 0);
        }
        assertThat(isAdmitted(1)).isTrue();
    }

    private boolean isAdmitted(int client) {
        return room.admitOrQueue(new Effect.RunQuery(client, nonce++, 1, 1, true, KEY));
    }

    private void ask(int client, int tick, Bytes operation) {
        Effect.RunQuery query = new Effect.RunQuery(client, nonce++, 1, 1, true, operation);
        inFlight.put(query.nonce(), new PendingRead(client, tick));
        if (room.admitOrQueue(query)) {
            room.charge(client, answer(query));
        }
    }

    /**
     * Simulates readers with IDs from 0 that keep reads in flight and abandon late ones, plus periodic writers.
     *
     * @return the maximum bytes read in one tick
     */
    private long run(int readers, int outstanding, int writers, int everyTicks) {
        long most = 0;
        for (int tick = 0; tick < TICKS; tick++) {
            int now = tick;
            readInTick = 0;
            inFlight.values().removeIf(sent -> sent.tick() + PATIENCE_TICKS <= now);
            for (int writer = 0; writer < writers; writer++) {
                if ((tick + writer) % everyTicks == 0) {
                    room.markActive(readers + writer);
                }
            }
            int[] missing = new int[readers];
            Arrays.fill(missing, outstanding);
            inFlight.values().forEach(asked -> missing[asked.client()]--);
            for (int client = 0; client < readers; client++) {
                for (int i = 0; i < missing[client]; i++) {
                    ask(client, tick, KEY);
                }
            }
            room.tick(this::answer);
            most = Math.max(most, readInTick);
        }
        return most;
    }

    private long readBy(int client) {
        return read.getOrDefault(client, 0L);
    }

    @Test
    void singleClientGetsTheWholeBudget() {
        run(1, 20, 0, 1);
        assertThat(readBy(0)).isBetween(ROOM * 9 / 10, ROOM + 2L * LARGE);
    }

    /** The budget must not be spent on reads that the client has already abandoned. */
    @Test
    void overloadingClientGetsOnlyTimelyReplies() {
        run(1, 1_024, 0, 1);
        assertThat(inVain).isZero();
        assertThat(readBy(0)).isGreaterThan(ROOM * 8 / 10);
    }

    @Test
    void clientWithManySmallReadsGetsOnlyTimelyReplies() {
        resultBytes = 4_096;
        run(1, 1_024, 9, 1);
        assertThat(inVain).isZero();
        assertThat(readBy(0)).isGreaterThan(ROOM / 10 * 8 / 10);
    }

    @Test
    void writersCountTowardsTheShares() {
        run(1, 20, 9, 1);
        assertThat(readBy(0)).isBetween(ROOM / 10 * 8 / 10, ROOM / 10 * 12 / 10);
    }

    @Test
    void occasionalWritersBarelyReduceTheShare() {
        run(1, 20, 32, 100);
        assertThat(readBy(0)).isGreaterThan(ROOM / 2);
    }

    @Test
    void readersGetEqualSharesWithinTheTotalBudget() {
        long most = run(40, 4, 0, 1);
        assertThat(most).isLessThanOrEqualTo(2 * ReadThrottle.BYTES_PER_TICK_MAX);
        for (int client = 0; client < 40; client++) {
            assertThat(readBy(client)).as("client %s", client).isBetween(ROOM / 40 / 2, ROOM / 40 * 2);
        }
    }

    @Test
    void lightReaderIsNotDelayedByAHeavyReader() {
        resultBytes = 4_096;
        for (int tick = 0; tick < 100; tick++) {
            for (int i = 0; i < 1_000; i++) {
                ask(1, tick, KEY);
            }
            ask(2, tick, KEY);
            // In the first tick, client 2 is not yet counted as active.
            assertThat(readBy(2)).as("in tick %s", tick).isEqualTo(tick == 0 ? 0 : (tick + 1L) * resultBytes);
            room.tick(this::answer);
        }
    }

    @Test
    void queuesAreBoundedPerClientAndInTotal() {
        Bytes operation = Bytes.wrap(new byte[Limits.OPERATION_BYTES_MAX]);
        for (int client = 0; client < 200; client++) {
            for (int i = 0; i < 100; i++) {
                ask(client, 0, operation);
            }
        }
        resultBytes = 0;
        read.clear();
        inVain = 0;
        inFlight.clear();
        for (int tick = 0; tick < PATIENCE_TICKS / 2; tick++) {
            room.tick(this::answer);
        }
        assertThat(inVain).as("queued reads").isBetween(100, (int) (ReplicaHeap.LARGEST.reads() / operation.size()));
    }

    @Test
    void droppedReadsGetNoReply() {
        for (int i = 0; i < 100; i++) {
            ask(1, 0, KEY);
        }
        room.dropQueued();
        read.clear();
        room.tick(this::answer);
        assertThat(read).isEmpty();
    }

    @Test
    void queuedReadSurvivesAtLeastOneTick() {
        ProtocolParameters coarse = ProtocolParameters.builder()
                .tickMillis(50)
                .requestTimeoutMillis(300)
                .build();
        ReadThrottle slow = new ReadThrottle(coarse, LARGE, ReplicaHeap.LARGEST.reads());
        assertThat(slow.admitOrQueue(new Effect.RunQuery(0, 1, 1, 1, true, KEY)))
                .isTrue();
        slow.charge(0, LARGE);
        assertThat(slow.admitOrQueue(new Effect.RunQuery(0, 2, 1, 1, true, KEY)))
                .isFalse();
        inFlight.put(2L, new PendingRead(0, 0));

        slow.tick(this::answer);

        assertThat(read).containsEntry(0, (long) LARGE);
    }

    @Test
    void floodPenaltyAppliesOnlyToItsClientAndDecays() {
        for (int i = 0; i < 10_000; i++) {
            ask(1, 0, KEY);
        }
        ask(2, 0, KEY);
        assertThat(room.droppedReadPenalty(1))
                .as("reads dropped from the full queue")
                .isBetween(360, 370);
        assertThat(room.droppedReadPenalty(2)).isZero();
        for (int tick = 0; tick < PATIENCE_TICKS; tick++) {
            room.tick(this::answer);
        }
        assertThat(room.droppedReadPenalty(1)).isZero();
    }

    @Test
    void expiredReadsAddToThePenalty() {
        run(1, 4_000, 30, 1);
        assertThat(room.droppedReadPenalty(0)).isGreaterThan(256);
    }

    @Test
    void penaltyOfACorrectClientDoesNotAccumulate() {
        run(1, 1_024, 30, 1);
        assertThat(room.droppedReadPenalty(0)).isLessThanOrEqualTo(1_024 / ReadThrottle.DROPPED_READS_PER_REQUEST);
    }
}
