package io.pbft.client.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.service.Service;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Checks that the fallback of a fast read never orders the command of a typed service. Replica 0 is faulty. */
class CommandFallbackTest {
    private static final String REFUSAL = "[NOT_A_QUERY] Open is a command";

    private final ClientCoreConfig config = ClientCoreConfig.of(0, new Quorum(4), ProtocolParameters.DEFAULT);
    private final ReplicaTracker replicas = new ReplicaTracker(config, 0);
    private final List<Long> ordered = new ArrayList<>();
    private final List<String> completed = new ArrayList<>();
    private final UnorderedReads reads = new UnorderedReads(
            () -> config,
            0,
            replicas,
            new ResultBufferBudget(4, config::bufferedBytesMax),
            (ticket, operation) -> ordered.add(ticket));
    private final Effects effects = new Effects();
    private long nonce;
    private int requests;
    private long tick;

    private void start() {
        reads.submit(new Input.Read(1, Service.prefix("bank").concat(Bytes.utf8("{\"type\":\"Open\"}")), true));
        send();
    }

    private void send() {
        reads.sendQueued(tick, true, effects);
        for (Effect effect : effects.drain()) {
            if (effect instanceof Effect.CompleteRead read) {
                completed.add(read.reply().result().toUtf8());
            } else {
                nonce = ((ReadRequest) ((Effect.SendUnsigned) effect).message()).nonce();
                requests++;
            }
        }
    }

    private void reply(int replica, String text) {
        Bytes result = Bytes.utf8(text);
        Outcome outcome = text.startsWith("[") ? Outcome.FAILED : Outcome.EXECUTED;
        reads.onReply(
                replica, new ReadReply(nonce, 5, 0, outcome, Digest.of(result), Optional.of(result)), tick, effects);
        send();
    }

    private void timeOut() {
        tick += config.readTimeoutTicks();
        reads.tick(tick, effects);
        send();
    }

    @Test
    void commandIsRejectedAfterTimeoutsAlthoughAFaultyReplicaAcceptsIt() {
        start();
        timeOut();
        reply(0, "1");
        timeOut();
        reply(0, "1");
        reply(1, REFUSAL);
        reply(2, REFUSAL);
        assertThat(ordered).isEmpty();
        assertThat(completed).containsExactly(REFUSAL);
        assertThat(reads.queuedCount() + reads.inFlightCount()).isZero();
    }

    @Test
    void commandIsRejectedWithoutAQuorumOfConnections() {
        replicas.connected[2] = false;
        replicas.connected[3] = false;
        start();
        reply(0, REFUSAL);
        reply(1, REFUSAL);
        assertThat(ordered).isEmpty();
        assertThat(completed).containsExactly(REFUSAL);
    }

    @Test
    void queryIsOrderedAfterATimeoutInsteadOfReturningTheStaleResultOfItsCheck() {
        start();
        timeOut();
        reply(0, REFUSAL);
        reply(1, "1");
        assertThat(ordered).isEmpty();
        reply(2, "1");
        assertThat(ordered).containsExactly(1L);
        assertThat(completed).isEmpty();
    }

    @Test
    void queryThatIsSlowerThanTheTimeoutIsOrdered() {
        start();
        timeOut();
        long check = nonce;
        requests = 0;
        for (int i = 0; i < 7; i++) {
            timeOut();
        }
        assertThat(requests).as("repetitions after 1, 2 and 4 timeouts").isEqualTo(3 * 4);
        nonce = check;
        reply(1, "1");
        reply(2, "1");
        assertThat(ordered).containsExactly(1L);
    }

    @Test
    void queryWithDifferingRepliesIsOrderedWithoutAnotherRoundTrip() {
        start();
        List.of(0, 1, 2, 3).forEach(replica -> reply(replica, "[TOO_LOW] the balance is " + replica));
        assertThat(ordered).containsExactly(1L);
        assertThat(nonce).isEqualTo(1);
    }
}
