package io.pbft.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.replica.core.Effect;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class ReadRoomTest {
    /** As long as a client waits for a fast read before it has it ordered: a quarter of the request timeout. */
    private static final int PATIENCE_TICKS =
            ProtocolParameters.DEFAULT.requestTimeoutMillis() / 4 / ProtocolParameters.DEFAULT.tickMillis();

    private static final Bytes KEY = Bytes.utf8("k");
    private static final int LARGE = Limits.RESULT_BYTES_MAX;
    private static final int TICKS = 1_000;
    private static final long ROOM = TICKS * ReadRoom.BYTES_MAX;

    private final ReadRoom room = new ReadRoom(ProtocolParameters.DEFAULT, ReadRoom.BYTES_MAX);

    /** By client: bytes that it read in time. */
    private final Map<Integer, Long> read = new HashMap<>();

    /** A read that its client waits for, and when it asked. */
    private record Asked(int client, int tick) {}

    private final TreeMap<Long, Asked> inFlight = new TreeMap<>();
    private long nonce;
    private int inVain;
    private int resultBytes = LARGE;
    private long readInTick;

    private int answer(Effect.Query query) {
        if (inFlight.remove(query.nonce()) == null) {
            inVain++;
        } else {
            read.merge(query.client(), (long) resultBytes, Long::sum);
        }
        readInTick += resultBytes;
        return resultBytes;
    }

    private void ask(int client, int tick, Bytes operation) {
        Effect.Query query = new Effect.Query(client, nonce++, 1, 1, true, operation);
        inFlight.put(query.nonce(), new Asked(client, tick));
        if (room.admits(query)) {
            room.take(client, answer(query));
        }
    }

    /**
     * Clients from 0 on keep reads in flight, and give up what is late; others have something ordered every few ticks.
     *
     * @return the most that was read between two ticks
     */
    private long run(int readers, int outstanding, int writers, int everyTicks) {
        long most = 0;
        for (int tick = 0; tick < TICKS; tick++) {
            int now = tick;
            readInTick = 0;
            inFlight.values().removeIf(sent -> sent.tick() + PATIENCE_TICKS <= now);
            for (int writer = 0; writer < writers; writer++) {
                if ((tick + writer) % everyTicks == 0) {
                    room.serves(readers + writer);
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
    void oneAloneHasAllOfIt() {
        run(1, 20, 0, 1);
        assertThat(readBy(0)).isBetween(ROOM * 9 / 10, ROOM + 2L * LARGE);
    }

    /** A greedy client's attempts are answered while it waits for them: not those that it has given up. */
    @Test
    void whoAsksForFarTooMuchIsAnsweredInTime() {
        run(1, 1_024, 0, 1);
        assertThat(inVain).isZero();
        assertThat(readBy(0)).isGreaterThan(ROOM * 8 / 10);
    }

    @Test
    void soIsAFrontEndThatReadsForMany() {
        resultBytes = 4_096;
        run(1, 1_024, 9, 1);
        assertThat(inVain).isZero();
        assertThat(readBy(0)).isGreaterThan(ROOM / 10 * 8 / 10);
    }

    @Test
    void clientsThatOnlyWriteHaveTheirPartsToo() {
        run(1, 20, 9, 1);
        assertThat(readBy(0)).isBetween(ROOM / 10 * 8 / 10, ROOM / 10 * 12 / 10);
    }

    @Test
    void whoWritesNowAndThenTakesHardlyAnything() {
        run(1, 20, 32, 100);
        assertThat(readBy(0)).isGreaterThan(ROOM / 2);
    }

    @Test
    void readersHaveEqualPartsAndAllTogetherNoMoreThanTheRoom() {
        long most = run(40, 4, 0, 1);
        assertThat(most).isLessThanOrEqualTo(2 * ReadRoom.BYTES_MAX);
        for (int client = 0; client < 40; client++) {
            assertThat(readBy(client)).as("client %s", client).isBetween(ROOM / 40 / 2, ROOM / 40 * 2);
        }
    }

    @Test
    void aClientThatReadsLittleNeverWaitsForOneThatReadsMuch() {
        resultBytes = 4_096;
        for (int tick = 0; tick < 100; tick++) {
            for (int i = 0; i < 1_000; i++) {
                ask(1, tick, KEY);
            }
            ask(2, tick, KEY);
            // Nobody knew of it in the first one.
            assertThat(readBy(2)).as("in tick %s", tick).isEqualTo(tick == 0 ? 0 : (tick + 1L) * resultBytes);
            room.tick(this::answer);
        }
    }

    @Test
    void whatWaitsIsBoundedForEachClientAndForAll() {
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
        assertThat(inVain).as("those that waited").isBetween(100, (int)
                (ReadRoom.ALL_WAITING_BYTES_MAX / operation.size()));
    }

    @Test
    void nothingIsAnsweredAfterItWasDropped() {
        for (int i = 0; i < 100; i++) {
            ask(1, 0, KEY);
        }
        room.drop();
        read.clear();
        room.tick(this::answer);
        assertThat(read).isEmpty();
    }

    @Test
    void aReadWaitsForOneTickHoweverLongTicksAre() {
        ProtocolParameters coarse = ProtocolParameters.builder()
                .tickMillis(50)
                .requestTimeoutMillis(300)
                .build();
        ReadRoom slow = new ReadRoom(coarse, LARGE);
        assertThat(slow.admits(new Effect.Query(0, 1, 1, 1, true, KEY))).isTrue();
        slow.take(0, LARGE);
        assertThat(slow.admits(new Effect.Query(0, 2, 1, 1, true, KEY))).isFalse();
        inFlight.put(2L, new Asked(0, 0));

        slow.tick(this::answer);

        assertThat(read).containsEntry(0, (long) LARGE);
    }

    @Test
    void aFloodIsHeldAgainstItsClientAloneAndForgotten() {
        for (int i = 0; i < 10_000; i++) {
            ask(1, 0, KEY);
        }
        ask(2, 0, KEY);
        assertThat(room.inVain(1)).as("what found no room to wait").isBetween(360, 370);
        assertThat(room.inVain(2)).isZero();
        for (int tick = 0; tick < PATIENCE_TICKS; tick++) {
            room.tick(this::answer);
        }
        assertThat(room.inVain(1)).isZero();
    }

    @Test
    void readsThatWaitedTooLongAreHeldAgainstItToo() {
        run(1, 4_000, 30, 1);
        assertThat(room.inVain(0)).isGreaterThan(256);
    }

    @Test
    void whatACorrectClientAsksInVainDoesNotAddUp() {
        run(1, 1_024, 30, 1);
        assertThat(room.inVain(0)).isLessThanOrEqualTo(1_024 / ReadRoom.READS_PER_REQUEST);
    }
}
