package io.pbft.cli.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.CommandRun;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.support.Exit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Replicas 0, 1 and 2 sign our branch, and replicas 0, 1 and 3 sign theirs. */
class BlameCommandTest {
    @TempDir
    private Path temp;

    private Path genesis;
    private Path out;
    private ExampleLedger ours;
    private ExampleLedger theirs;

    @BeforeEach
    void createCommonHistory() throws IOException {
        genesis = temp.resolve("genesis.json");
        out = temp.resolve("fork");
        ours = commonHistory("ours");
        theirs = commonHistory("theirs");
        theirs.signers = List.of(0, 1, 3);
        ours.genesis.write(genesis);
    }

    private ExampleLedger commonHistory(String name) throws IOException {
        return new ExampleLedger(new DiskLedgerFiles(Files.createDirectory(temp.resolve(name))))
                .put("a", "1")
                .put("a", "2")
                .put("a", "3")
                .checkpoint(10);
    }

    @AfterEach
    void closeLedgers() {
        ours.directory.close();
        theirs.directory.close();
    }

    private CommandRun blame(Path first) {
        return CommandRun.of("ledger", "blame", first, temp.resolve("theirs"), "--genesis", genesis, "--out", out);
    }

    private CommandRun blame() {
        return blame(temp.resolve("ours"));
    }

    private Path ourHead() {
        return temp.resolve("ours").resolve("head");
    }

    private void assertForkNames(CommandRun run, Integer... replicas) {
        assertThat(run.out()).as(run.err()).contains("The ledger has forked");
        assertThat(run.exit()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(verify(out.resolve("fork.proof"))).contains("The proof is valid.", "The ledger has forked");
        assertThat(IntStream.range(0, 5).filter(id -> Files.exists(evidence(id))))
                .containsExactly(replicas);
        for (int id : replicas) {
            assertThat(verify(evidence(id))).contains("The evidence is valid: replica-" + id);
        }
    }

    private Path evidence(int replica) {
        return out.resolve("equivocation-replica-" + replica + ".pbft");
    }

    private String verify(Path file) {
        return CommandRun.of("verify", "--config", genesis, file).out();
    }

    @Test
    void prefixIsNoFork() {
        theirs.put("a", "4").checkpoint(20);

        for (CommandRun run : List.of(blame(), blame(ourHead()))) {
            assertThat(run.out()).contains("No fork");
            assertThat(run.exit()).isEqualTo(Exit.OK);
        }
        assertThat(out).doesNotExist();
    }

    @Test
    void earlierHeadsOfOneCheckpointNameTheirCommonSigners() {
        ours.put("a", "4").checkpoint(20).put("a", "5").checkpoint(30);
        theirs.put("a", "forged").checkpoint(20).put("a", "5").put("a", "6").checkpoint(40);

        CommandRun run = blame();

        assertForkNames(run, 0, 1);
        assertThat(run.out()).contains("the first 3 entries in common");
    }

    @Test
    void replicaThatMovedToTheOtherBranchIsNotNamed() {
        ours.put("a", "4").checkpoint(20);
        theirs.signers = List.of(0, 1, 2);
        theirs.put("a", "forged").put("a", "5").checkpoint(30);

        CommandRun run = blame();

        assertForkNames(run);
        assertThat(run.out()).contains("No replica can be named");
    }

    @Test
    void omittedBatchIsAForkAlthoughTheEntriesAreAPrefix() {
        ours.checkpoint(20);
        theirs.put("a", "omitted").checkpoint(30);

        assertForkNames(blame(ourHead()));
    }

    @Test
    void omittedBatchNamesReplicasAfterLaterCheckpoints() {
        ours.checkpoint(20).put("a", "5").checkpoint(30);
        theirs.put("a", "omitted").checkpoint(20).put("a", "5").checkpoint(40);

        assertForkNames(blame(), 0, 1);
    }

    @Test
    void proofOfAForgedStateNamesItsSigners() throws IOException {
        ours.store.state().put(Bytes.utf8("a"), Bytes.utf8("forged"));
        Bytes proof = ours.put("b", "1").checkpoint(20).proveKey("a");
        theirs.put("b", "1").checkpoint(20).put("b", "2").checkpoint(30);

        assertForkNames(blame(Files.write(temp.resolve("a.proof"), proof.toByteArray())), 0, 1);
    }

    @Test
    void evidenceOfALaterEraVerifiesWithTheGenesisAfterBothBranchesRenewedKeys() {
        ours.addReplica(20, "administrator");
        theirs.addReplica(20, "administrator").signers = List.of(0, 1, 2, 4);
        ours.put("a", "4").checkpoint(30).renewKey(40).checkpoint(50);
        theirs.put("a", "forged").checkpoint(30).renewKey(45).put("a", "5").checkpoint(50);

        assertForkNames(blame(), 0, 1, 2);
    }

    @Test
    void eraBoundariesNameReplicasIfACopyWithholdsItsHeads() throws IOException {
        ours.put("a", "4").addReplica(20, "administrator").signers = List.of();
        theirs.put("a", "forged").addReplica(20, "administrator").signers = List.of();
        ours.checkpoint(30);
        theirs.checkpoint(40);
        Files.delete(temp.resolve("theirs/heads/0/0"));

        assertForkNames(blame(), 0, 1);
    }

    @Test
    void storedHeadThatIsOutOfOrderDoesNotHideTheNewestHead() throws IOException {
        ours.put("a", "4").checkpoint(20).checkpoint(30);
        theirs.put("a", "forged").checkpoint(20);
        WireWriter heads = new WireWriter();
        heads.bytes(HeadFrames.encode(new ExampleLedger().checkpoint(99).head));
        Files.write(temp.resolve("theirs/heads/0/0"), heads.toBytes().toByteArray());

        assertForkNames(blame(), 0, 1);
    }

    @Test
    void storedHeadWithForgedSignaturesNamesNobody() throws IOException {
        ours.put("a", "4").checkpoint(20);
        Bytes state = theirs.put("a", "4").checkpoint(20).head.state().toBytes();
        theirs.put("a", "5").checkpoint(30);
        Path heads = temp.resolve("theirs/heads/0/0");
        String forged = Bytes.wrap(Files.readAllBytes(heads)).toHex().replace(state.toHex(), "00".repeat(32));
        Files.write(heads, Bytes.fromHex(forged).toByteArray());

        assertThat(blame().out()).contains("No fork").doesNotContain("signed both");
    }

    @Test
    void uncertifiedOrLongerHeadIsNotCompared() throws IOException {
        ours.put("a", "4").checkpoint(20);
        assertThat(blame(ourHead()).err()).contains("has more entries than the other side");

        ours.signers = List.of(0, 1);
        Bytes head = HeadFrames.encode(ours.checkpoint(30).head);
        CommandRun run = blame(Files.write(temp.resolve("minority.head"), head.toByteArray()));
        assertThat(run.err()).contains("not certified");
        assertThat(run.exit()).isEqualTo(Exit.USAGE);
    }
}
