package io.pbft.replica.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class LedgerServerTest {
    private static final NodeId OBSERVER = NodeId.client(5);
    private static final LedgerFrames.Read READ =
            new LedgerFrames.Read(1, LedgerLayout.HEAD, 0, LedgerSource.READ_BYTES_MAX);

    private final List<LedgerFrames.Response> responses = new ArrayList<>();
    private long bytesRead;

    /** Its executor never runs, so only ticks may read the disk. */
    private final LedgerServer server = new LedgerServer(
            (file, offset, length) -> {
                bytesRead += length;
                return CompletableFuture.completedFuture(Bytes.wrap(new byte[length]));
            },
            task -> {});

    private boolean offer(NodeId from) {
        return server.offer(
                from,
                READ,
                frame -> responses.add(LedgerFrames.decodeResponse(frame).orElseThrow()));
    }

    @Test
    void onlyCurrentObserversAndReplicasAreServed() {
        server.setObservers(List.of(OBSERVER.index()));
        offer(NodeId.client(0));
        offer(OBSERVER);
        server.setObservers(List.of());
        offer(NodeId.replica(1));
        server.tick();

        assertThat(responses).extracting(LedgerFrames.Response::permitted).containsExactly(false, false, true);
        assertThat(bytesRead).isEqualTo(READ.length());
    }

    @Test
    void floodingObserverIsBoundedAndDoesNotStarveAReplica() {
        server.setObservers(List.of(OBSERVER.index()));
        assertThat(IntStream.range(0, 1_000).filter(attempt -> offer(OBSERVER)).count())
                .isEqualTo(LedgerServer.QUEUED_READS_MAX);
        List<Bytes> toReplica = new ArrayList<>();
        server.offer(NodeId.replica(1), READ, toReplica::add);
        assertThat(bytesRead).isZero();

        server.tick();
        assertThat(toReplica).hasSize(1);
        for (int tick = 1; tick < 10; tick++) {
            server.tick();
        }
        assertThat(bytesRead).isLessThanOrEqualTo(10L * LedgerServer.BYTES_PER_TICK + READ.length());
    }

    @Test
    void readsOutsideTheLedgerAreNotDecoded() {
        assertThat(LedgerFrames.decodeRead(READ.encode())).contains(READ);
        assertThat(LedgerFrames.decodeRead(new LedgerFrames.Read(1, "../key.pem", 0, 10).encode()))
                .isEmpty();
        assertThat(LedgerFrames.decodeRead(new LedgerFrames.Read(1, LedgerLayout.HEAD, 0, READ.length() + 1).encode()))
                .isEmpty();
    }
}
