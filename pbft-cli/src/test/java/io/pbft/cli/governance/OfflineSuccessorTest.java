package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.cli.ledger.LedgerOptions;
import io.pbft.cli.ledger.ReplayOptions;
import io.pbft.cli.released.ReleasedArchive;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Predecessor;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.membership.RecoveredBatches;
import io.pbft.replica.ledger.replay.ReplayBackup;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Reviews and installs the genesis of a successor, without running its replicas. */
@Tag("slow")
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class OfflineSuccessorTest {
    private static final List<String> FOUNDERS = List.of("acme", "birch", "cedar", "delta");

    private final List<Path> descriptors = new ArrayList<>();

    @TempDir
    private Path temp;

    private Consortium orgs;
    private Path old;
    private Path backup;
    private Path oldConfig;
    private Path draft;
    private ClusterConfig genesis;

    @BeforeEach
    void build() throws Exception {
        orgs = new Consortium(temp);
        old = temp.resolve("old");
        ReleasedArchive.unpack("/version-4.zip", old);
        backup = old.resolve("cluster.backup");
        oldConfig = old.resolve("acme/cluster.json");
        for (String org : FOUNDERS) {
            Files.move(
                    old.resolve(org).resolve("approval"),
                    Files.createDirectories(orgs.dir(org)).resolve("approval"));
            descriptors.add(orgs.create(org, 7_000 + descriptors.size(), Consortium.Custody.FILE));
        }
        draft = orgs.mail(orgs.run("acme", "genesis build --accept-risks --threshold 3", sources(), descriptors));
        genesis = Documents.genesis(draft, TextBlock.read(draft));
    }

    /** The fingerprint omits the generation, and in that of release 0.4.0 a timer can call a disabled service. */
    @Test
    void builderCannotLowerTheGeneration() throws Exception {
        String id = genesis.clusterId().toHex();
        Path lowered = mail(genesis.toJson().replace(id, id.substring(0, id.length() - 2) + "02"));

        assertThat(orgs.fail("birch", "genesis approve", lowered, sources())).contains("expected a genesis that");
    }

    @Test
    void reviewShowsAParameterThatTheBuilderHasResetToItsDefault() throws Exception {
        String parameter = "--parameter=sessionWindow=" + ProtocolParameters.NEW_CLUSTER.sessionWindow();
        Path reset = orgs.mail(
                orgs.run("acme", "genesis build --accept-risks --threshold 3", parameter, sources(), descriptors));

        assertThat(review(draft)).doesNotContain("changes from");
        assertThat(review(reset)).contains("sessionWindow changes from 2048 to");
    }

    @Test
    void reviewWarnsOfAGenesisThatIsDatedBeforeItsBackup() throws Exception {
        Predecessor named = genesis.era().predecessor().orElseThrow();
        Predecessor backdated = new Predecessor(
                named.clusterId(), named.checkpoint(), 0, named.initialRoot(), List.of(), RecoveredBatches.NONE);

        assertThat(review(mail(Genesis.succeed(genesis, genesis.parameters(), backdated)
                        .toJson())))
                .contains("dated before its backup");
    }

    /** Proactive recovery starts eras without changing the charter. */
    @Test
    void reviewWarnsOfALaterEraWithTheSameCharter() throws Exception {
        assertThat(review(draft)).doesNotContain("predates");
        ObjectNode later = Json.parse(Files.readString(oldConfig));
        later.withObjectProperty("era").put("number", 2).put("base", 1_000_000);
        oldConfig = orgs.mail(later.toString());

        assertThat(review(draft)).contains("The backup predates era 2");
    }

    @Test
    void installKeepsTheStateOfAnOldReplica() throws Exception {
        Path replica =
                Files.move(old.resolve("delta/replica-3"), orgs.dir("acme").resolve("replica-3"));
        long seq = ReplayBackup.durableSeq(replica);

        String error = orgs.attempt("acme", "genesis install --backup", backup, draft, approvals())
                .err();

        assertThat(ReplayBackup.durableSeq(replica)).isPositive().isEqualTo(seq);
        assertThat(error).contains("state of a different cluster");
    }

    @Test
    void installKeepsAStateThatAReplicaHasOpenedInTheMeantime() throws Exception {
        List<Path> approvals = approvals();
        orgs.shell("acme", "mkfifo pipe");
        Path pipe = orgs.home("acme").resolve("pipe");
        FutureTask<String> install =
                new FutureTask<>(() -> orgs.fail("acme", "genesis install --backup", pipe, draft, approvals));
        new Thread(install).start();

        // This blocks until the command has found the state empty and opens the backup.
        OutputStream out = Files.newOutputStream(pipe);
        try (LmdbStateStore running =
                LmdbStateStore.open(orgs.dir("acme").resolve("replica-0"), Runnable::run, e -> {})) {
            try (out) {
                Files.copy(backup, out);
            }
            assertThat(install.get()).contains("in use");
            assertThat(running.durableSeq()).isZero();
        }
    }

    @Test
    void repeatedInstallRemovesTheCopyOfAnInterruptedOne() throws Exception {
        List<Path> approvals = approvals();
        orgs.run("acme", "genesis install", draft, approvals);
        Path replica = orgs.dir("acme").resolve("replica-0");
        Path partial = Files.createDirectories(replica.resolve("pbft-successor-1/state"));

        orgs.run("acme", "genesis install --backup", backup, draft, approvals);
        orgs.run("acme", "genesis install --backup", backup, draft, approvals);

        assertThat(ReplayBackup.durableSeq(replica))
                .isEqualTo(genesis.era().base().seq());
        assertThat(partial.getParent()).doesNotExist();
    }

    @Test
    void replayFromALaterBackupStillChecksThePredecessorsBackup() throws Exception {
        orgs.run("acme", "genesis install --backup", backup, draft, approvals());
        Path later = orgs.newMail();
        orgs.run("acme", "backup --id 0 --accept-risks", later);
        ReplayOptions options =
                CommandLine.populateCommand(new ReplayOptions(), "--backup=" + later, "--predecessor-backup=" + later);
        String ledger = old.resolve("observer/ledger").toString();

        assertThatThrownBy(() -> options.open(LedgerOptions.open(ledger), genesis, temp.resolve("replay"), any -> {})
                        .close())
                .hasMessageContaining("the genesis needs the backup of");
    }

    @Test
    void replayWithAStateStillChecksThePredecessorsBackup() throws Exception {
        orgs.run("acme", "genesis install --backup", backup, draft, approvals());
        Path wrong = orgs.newMail();
        orgs.run("acme", "backup --id 0 --accept-risks", wrong);
        openReplay(backup);
        openReplay(backup);

        assertThatThrownBy(() -> openReplay(wrong)).hasMessageContaining("the genesis needs the backup of");
    }

    private void openReplay(Path predecessorBackup) {
        String ledger = old.resolve("observer/ledger").toString();
        CommandLine.populateCommand(new ReplayOptions(), "--predecessor-backup=" + predecessorBackup)
                .open(LedgerOptions.open(ledger), genesis, temp.resolve("replay"), any -> {})
                .close();
    }

    private List<Object> sources() {
        return List.of("--backup", backup, "--predecessor-genesis", oldConfig);
    }

    private String review(Path file) throws Exception {
        return orgs.run("birch", "proposal show", file, sources());
    }

    private Path mail(String genesisJson) throws IOException {
        return orgs.mail(new TextBlock(TextBlock.Kind.GENESIS, Bytes.utf8(genesisJson)).format());
    }

    private List<Path> approvals() throws Exception {
        List<Path> approvals = new ArrayList<>();
        for (String org : FOUNDERS) {
            approvals.add(orgs.mail(orgs.run(org, "genesis approve --accept-risks", draft, sources())));
        }
        return approvals;
    }
}
