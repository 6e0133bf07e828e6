package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.CommandRun;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.admin.AdminOptions;
import io.pbft.cli.admin.AdminSession;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.client.ClientConfig;
import io.pbft.client.admin.ProposalStatus;
import io.pbft.client.admin.internal.AdminConnection;
import io.pbft.client.admin.internal.ProposalStatusQuery;
import io.pbft.client.admin.internal.Reconfiguration;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.support.text.Json;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Follows proposals through their states on replicas in this JVM. One approval is sufficient. */
@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class ProposalStatusTest {

    @AutoClose
    private static FourFounders cluster;

    private static Consortium orgs;

    @BeforeAll
    static void found(@TempDir Path temp) throws Exception {
        cluster = new FourFounders(
                temp,
                "--threshold 1 --accept-risks --parameter ledger=1"
                        + " --parameter checkpointInterval=8 --parameter window=32");
        orgs = cluster.orgs;
    }

    private static String status(Path proposal) throws Exception {
        return Json.parse(orgs.run("cedar", "proposal status --json", proposal))
                .path("status")
                .asText();
    }

    private static Path pass(Path proposal) throws Exception {
        orgs.pass(proposal, "acme");
        return proposal;
    }

    private static Path propose(String command) throws Exception {
        return orgs.propose(
                "acme", command.replace("KEY", ClusterDirectory.placeholderKey().toString()));
    }

    private static Path expired(String command) throws Exception {
        Proposal draft = AwaitedProposal.read(propose(command));
        Proposal proposal = new Proposal(draft.clusterId(), draft.charterId(), draft.nonce(), 0, draft.actions());
        return orgs.mail(new TextBlock(TextBlock.Kind.PROPOSAL, proposal.encode()).format());
    }

    @Test
    void cancellationOfAnExpulsionIsAnnouncedAndReported() throws Exception {
        Path tune = orgs.propose("delta", "params set statusIntervalMillis=250");
        List<Path> earlyApproval = orgs.approve("proposal", tune, "delta");
        Path expel = pass(orgs.propose(
                "acme", "org expel delta --admit", orgs.create("erie", cluster.ports.get(4), Consortium.Custody.FILE)));
        assertThat(status(expel)).isEqualTo("waiting");
        assertThat(status(tune)).isEqualTo("open");

        String warning = "cancels the accepted, waiting proposal "
                + AwaitedProposal.read(expel).digest().toHex();
        orgs.run("birch", "config");
        assertThat(orgs.run("birch", "proposal show", tune)).contains(warning, "expel delta", "may be outdated");
        assertThat(orgs.run("birch", "proposal show", expel)).doesNotContain(warning);
        assertThat(orgs.attempt("cedar", "proposal status", tune).err()).contains(warning);
        assertThat(orgs.fail("birch", "proposal approve", tune)).contains(warning, "--accept-risks");
        assertThat(orgs.fail("cedar", "params set statusIntervalMillis=251 --propose", orgs.newMail()))
                .contains(warning, "--accept-risks");
        assertThat(orgs.fail("delta", "proposal submit", tune, earlyApproval)).contains(warning, "--accept-risks");
        assertThat(orgs.run("cedar", "member cancel --propose", orgs.newMail()))
                .contains(warning)
                .doesNotContain("Warning");
        assertThat(orgs.attempt("delta", "proposal submit --accept-risks", tune, earlyApproval)
                        .err())
                .contains(warning);

        assertThat(status(expel)).isEqualTo("stale");
        assertThat(status(tune)).isEqualTo("executed");
        assertThat(orgs.fail("delta", "proposal show", tune))
                .contains("already executed")
                .doesNotContain("stale");
        orgs.run("birch", "config");
        for (String org : List.of("acme", "birch", "delta")) {
            assertThat(orgs.fail(org, "member wait")).contains("expel delta", "cancelled");
        }
        assertThat(orgs.fail("cedar", "member wait", expel)).contains("cancelled");
        CommandRun repeated = orgs.attempt("acme", "member wait");
        assertThat(repeated.exit()).isZero();
        assertThat(repeated.err()).contains("No proposal is waiting");
    }

    @Test
    void commandsPassADeliberateCancellation() throws Exception {
        Path addition = pass(propose("member add --accept-risks --host 127.0.0.1 --port " + cluster.ports.get(4)
                + " --public-key " + orgs.run("acme", "key generate")));
        orgs.run("acme", "config");
        Path cancel = propose("member cancel");
        Path approval = orgs.mail(orgs.run("acme", "proposal approve", cancel));

        CommandRun submission = orgs.attempt("acme", "proposal submit", cancel, approval);

        assertThat(submission.err()).contains("Note: This proposal cancels the accepted, waiting proposal");
        assertThat(submission.exit()).isZero();
        assertThat(status(addition)).isEqualTo("stale");
    }

    @Test
    void waitFailsIfADifferentProposalAddsTheSameReplica() throws Exception {
        String replica = " --host 127.0.0.1 --port " + cluster.ports.get(5) + " --public-key "
                + orgs.run("acme", "key generate");
        Path addition = propose("member add --accept-risks" + replica);
        pass(propose("member replace 3" + replica));
        try (AdminSession session = AdminOptions.connect(new ClusterDirectory(orgs.dir("acme")), List.of())) {
            Reconfiguration replacement = new Reconfiguration(session, new Reconfiguration.Listener() {});
            orgs.run("acme", "org join", pass(addition));
            cluster.start("acme", 4);
            assertThatThrownBy(() -> replacement.awaitNoPendingPlan(Duration.ofMinutes(1)))
                    .hasMessageContaining("cancelled");
        }
        assertThat(orgs.run("acme", "member wait")).contains("[0, 1, 2, 3, 4]");
    }

    @Test
    void acceptedSettingIsExecutedOnlyIfItTookEffect() throws Exception {
        Path loser = propose("limit 2GiB");
        Path winner = pass(propose("limit 1GiB"));
        assertThat(status(loser)).isEqualTo("stale");
        orgs.fail("acme", "proposal submit", loser, orgs.approve("proposal", loser, "acme"));
        assertThat(status(loser)).isEqualTo("failed");
        assertThat(status(winner)).isEqualTo("executed");
        pass(propose("limit none"));
        assertThat(List.of(status(loser), status(winner))).containsOnly("accepted");
    }

    @Test
    void clientProposalIsStaleOnceItsClientHasChanged() throws Exception {
        Path addition = pass(propose("client add --prefix shop/ --public-key KEY"));
        Path rotation = propose("key rotate client-0 --public-key KEY");
        assertThat(status(rotation)).isEqualTo("open");
        pass(propose("client revoke 0"));
        assertThat(status(rotation)).isEqualTo("stale");
        pass(propose("org threshold 1"));
        assertThat(status(addition)).isEqualTo("executed");
        assertThat(orgs.fail("acme", "proposal show", addition)).doesNotContain("stale");

        orgs.run("birch", "config");
        assertThat(orgs.run(
                        "birch",
                        "proposal show",
                        propose("client add --org delta --accept-risks --prefix sh --public-key KEY")))
                .contains("delta can read, overwrite and delete data of acme", "revoked client-0");
    }

    @Test
    void executedProposalIsNotCalledExpiredAfterItsRecordIsDiscarded() throws Exception {
        Path missed = expired("org threshold 2 --accept-risks");
        assertThat(status(missed)).isEqualTo("expired");
        Path setting = pass(propose("limit 3GiB"));
        Path era = pass(propose("org threshold 1"));
        pass(propose("org threshold 1"));
        assertThat(statusAfterExpiry(era)).isEqualTo(ProposalStatus.EXECUTED);
        assertThat(status(missed)).isEqualTo("expired");
        assertThat(statusAfterExpiry(setting)).isEqualTo(ProposalStatus.EXPIRED_OR_EXECUTED);
    }

    @Test
    void waitFailsForAnUnknownOutcomeOnlyIfTheProposalIsNamed() throws Exception {
        Path unknown = expired("limit 4GiB");
        assertThat(orgs.fail("cedar", "member wait", unknown)).contains("expired-or-executed");

        AwaitedProposal stored = new AwaitedProposal(new ClusterDirectory(orgs.dir("cedar")));
        stored.set(Optional.of(AwaitedProposal.read(unknown)));
        CommandRun wait = orgs.attempt("cedar", "member wait");
        assertThat(wait.exit()).isZero();
        assertThat(wait.err()).containsOnlyOnce("expired-or-executed");
        assertThat(stored.find()).isEmpty();
    }

    /** Substitutes the verdict for a discarded record, because a short validity would race with the submission. */
    private static ProposalStatus statusAfterExpiry(Path proposal) {
        ClusterDirectory acme = new ClusterDirectory(orgs.dir("acme"));
        List<Bytes> keys = List.of(KeyFiles.readPrivate(acme.operatorKeyFile()));
        try (AdminConnection connection = new AdminConnection(acme.readNewestConfig(), keys, ClientConfig.DEADLINE) {
            @Override
            protected <R extends AdminResult> R call(AdminOperation operation, Class<R> type) {
                R result = super.call(operation, type);
                return result instanceof AdminResult.ChangeResult change && change.verdict() == Verdict.ALREADY_EXECUTED
                        ? type.cast(new AdminResult.ChangeResult(Verdict.TOO_LATE, change.number()))
                        : result;
            }
        }) {
            return new ProposalStatusQuery(connection, AwaitedProposal.read(proposal)).read();
        }
    }
}
