package io.pbft.replica.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.driver.ReplayDriver;
import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.replica.ledger.testing.SignedHistory;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Orders one request until the batch budget has let all its commands run, and counts the bytes of the ledger. */
class DeferralGrowthTest {
    private static final int COMMANDS = 1_000;

    private final SignedHistory history = new SignedHistory();

    private record Growth(int entries, long bytes) {}

    private record Writer(int keys) implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            IntStream.range(0, keys).forEach(key -> state.put(Bytes.utf8("key " + key), Bytes.EMPTY));
            return Bytes.EMPTY;
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.EMPTY;
        }
    }

    private Growth run(int keys, boolean compact) {
        ClusterConfig base = history.genesis;
        ClusterConfig genesis = new ClusterConfig(
                ClusterIds.withGeneration(Digest.ZERO, 6),
                base.replicas(),
                base.clients(),
                base.parameters(),
                base.administrators());
        ReplayDriver driver =
                new ReplayDriver(genesis, genesis, new MemoryStateStore(new MemoryStateStore.Disk()), new Writer(keys));
        MemoryLedgerFiles files = new MemoryLedgerFiles();
        LedgerDirectory directory = history.open(files);
        directory.compactIf(() -> compact);
        directory.resume(history.frontier(0));

        List<Bytes> commands = IntStream.range(0, COMMANDS)
                .mapToObj(i -> Bytes.utf8((1_000 + i + " ").repeat(200)))
                .toList();
        Signed<Request> request = new Signed<>(
                new Request(0, 1, 1, 1, -1, commands), history.request("").signature());
        // All leaves have the same size, so their content does not matter.
        ReplyLeaf leaf = new ReplyLeaf(0, 1, 1, 1, 1, Digest.ZERO, Outcome.EXECUTED, Digest.ZERO);
        int entries = 0;
        for (int executed = 0; executed < COMMANDS; ) {
            Batch batch = new Batch(
                    ++entries, List.of(request), List.of(base.clients().get(0).publicKey()));
            LedgerEntry entry = driver.execute(batch.digest(), batch).orElseThrow();
            assertThat(entry.outcomeCount()).isPositive();
            executed += entry.outcomeCount();
            directory.append(
                    entry, new LedgerBody(batch, Collections.nCopies(entry.outcomeCount(), leaf), Optional.empty()));
        }
        directory.sync();
        return new Growth(entries, files.names().stream().mapToLong(files::size).sum());
    }

    @Test
    void deferralAtMostDoublesTheLedger() {
        Growth immediate = run(1, true);
        Growth deferred = run(300, true);

        assertThat(immediate.entries()).isOne();
        assertThat(deferred.entries()).isGreaterThan(30);
        assertThat(deferred.bytes()).isBetween(immediate.bytes(), 2 * immediate.bytes());
        assertThat(run(300, false).bytes()).as("without compaction").isGreaterThan(20 * immediate.bytes());
    }
}
