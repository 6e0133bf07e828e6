package io.pbft.cli.governance;

import static io.pbft.client.admin.internal.review.Risk.Kind.ACCESS;
import static io.pbft.client.admin.internal.review.Risk.Kind.AVAILABILITY;
import static io.pbft.client.admin.internal.review.Risk.Kind.DATA;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.support.RiskOptions;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.internal.AdminConnection;
import io.pbft.client.admin.internal.SnapshotReader;
import io.pbft.client.admin.internal.review.Review;
import io.pbft.client.admin.internal.review.Risk;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Grant;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.support.CliException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.lang.reflect.Constructor;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Shows that the commands, the review of a proposal and {@link AdminClient} find the same risks in a {@link CannedCluster}. */
class SameRisksTest {
    private static final PublicKey KEY = ClusterDirectory.placeholderKey();
    private static final Action FIFTH_REPLICA = new Action.AddReplica("acme", new ReplicaInfo(4, "host", 5, KEY));
    private static final Action.ChangeJar BANK_2 = new Action.ChangeJar(
                    new JarVersion("bank", 2, Digest.of(Bytes.utf8("2"))), CannedCluster.BANK.digest())
            .withLimits(CannedCluster.BANK_RULES.limits())
            .withMinSteps(CannedCluster.BANK_RULES.minSteps());

    @AutoClose
    private static CannedCluster cluster;

    private static OrganizationDirectory own;

    /** @param risks the kind of each risk, with a part of its text */
    record Row(List<Action> actions, List<Risk> risks) {
        Row risk(Risk.Kind kind, String part) {
            return new Row(
                    actions,
                    Stream.concat(risks.stream(), Stream.of(new Risk(kind, part)))
                            .toList());
        }
    }

    private static Row row(Action... actions) {
        return new Row(List.of(actions), List.of());
    }

    static Stream<Row> table() {
        Action newcomer = new Action.Admit("erie", KEY, ClusterDirectory.placeholderKey());
        Action replacement =
                new Action.AddReplica("delta", new ReplicaInfo(4, "host", 5, ClusterDirectory.placeholderKey()));
        Action agent = new Action.SetRecoveryAgent(1, KEY);
        Action secondAgent = new Action.SetRecoveryAgent(2, ClusterDirectory.placeholderKey());
        Action ownRows = new Action.SetGrant(new Grant("delta", List.of("bank"), rights("accounts#delta#"), 1, 1, 1));
        return Stream.of(
                row(newcomer),
                row(new Action.Expel("delta"), FIFTH_REPLICA, new Action.SetThreshold(2))
                        .risk(AVAILABILITY, "no quorum without acme")
                        .risk(ACCESS, "acme runs more replicas"),
                row(new Action.SetThreshold(3)),
                row(new Action.SetThreshold(1)).risk(ACCESS, "alone").risk(ACCESS, "not a majority"),
                row(new Action.SetThreshold(4)).risk(AVAILABILITY, "has a veto"),
                row(new Action.SetKeys("acme", KEY, ClusterDirectory.placeholderKey())),
                row(new Action.RemoveReplica(3), replacement),
                row(new Action.MoveReplica(1, "10.0.0.1", 7000)),
                row(new Action.MoveReplica(1, "0.0.0.0", 7000)).risk(AVAILABILITY, "is a wildcard"),
                row(new Action.SetReplicaKey(1, CannedCluster.NEXT_KEY)),
                row(new Action.SetReplicaKey(1, KEY)).risk(AVAILABILITY, "does not report the new key"),
                row(new Action.SetParameter("clockSkewMillis", 30)).risk(AVAILABILITY, "clockSkewMillis=30"),
                row(new Action.SetParameter("checkpointInterval", 256), new Action.SetParameter("window", 1_024))
                        .risk(AVAILABILITY, "Replica 3 may run out of memory"),
                row(new Action.SetRecovery(86_400, 0), agent, secondAgent, new Action.RemoveRecoveryAgent(1)),
                row(new Action.SetRecovery(60, 120), agent)
                        .risk(AVAILABILITY, "recoveries can overlap")
                        .risk(AVAILABILITY, "all clients stop"),
                row(new Action.AddClient(client("birch", "b/"), 1_024)),
                row(new Action.AddClient(client("birch"), 0)).risk(ACCESS, "without a prefix"),
                row(new Action.AddClient(client("birch", "sh"), 0)).risk(ACCESS, "data of acme"),
                row(
                        new Action.UseGrant("acme", Signature.copyOf(new byte[64], 0, 64)),
                        new Action.AddClient(client("acme", "shop/"), 0)),
                row(new Action.UpdateClient(0, client("acme", "shop/"), client("acme", "shop/a"))),
                row(new Action.UpdateClient(0, client("acme", "shop/"), client("acme")))
                        .risk(ACCESS, "without a prefix"),
                row(new Action.RevokeClient(0, "acme")),
                row(new Action.SetQuota(1, 1_024)),
                row(new Action.SetLedgerBudget("acme", 0)),
                row(grant("birch", "bank")),
                row(ownRows, grant("birch", "bank")).risk(ACCESS, "data of delta"),
                row(grant("birch", "bank"), ownRows).risk(ACCESS, "data of delta"),
                row(grant("birch", "notes")).risk(ACCESS, "data of cedar"),
                row(grant("birch", "bank", "kv")).risk(ACCESS, "without a prefix"),
                row(grant("birch", "unknown")).risk(ACCESS, "without a prefix"),
                row(new Action.SetGrant(new Grant("acme", List.of("kv"), rights("a/"), 1, 1, 1)))
                        .risk(ACCESS, "opens more keys")
                        .risk(ACCESS, "permanently revokes [client-0, client-1]"),
                row(new Action.WithdrawGrant("acme")),
                row(new Action.RestoreIdentity("birch")),
                row(new Action.RestoreIdentity("acme")).risk(ACCESS, "already has clients"),
                row(new Action.ActivateService("etcd", 2, 3)),
                row(new Action.ActivateService("pbft-features", 6, 7)).risk(DATA, "restricted clients [0, 1]"),
                row(new Action.ActivateService("pbft-features", 7, 8)).risk(DATA, "index range"),
                row(BANK_2),
                row(BANK_2.withLimits(new WorkLimits(90_000_000, 900))),
                row(new Action.ChangeJar(BANK_2.next(), BANK_2.replaced()).withoutConfirmation())
                        .risk(DATA, "lose acknowledged writes")
                        .risk(AVAILABILITY, "from 50000000 to 10000000")
                        .risk(AVAILABILITY, "removes the minimum price"),
                row(new Action.ChangeJar(
                                new JarVersion("notes", 2, BANK_2.next().digest()), CannedCluster.NOTES.digest()))
                        .risk(DATA, "first version at feature level 6"),
                row(new Action.ChangeJar(JarVersion.retired("bank", 1), BANK_2.replaced())),
                row(new Action.ChangeSettings(0, 1L << 30, Set.of())),
                row(new Action.ChangeSettings(0, 2 << 20, Set.of())).risk(AVAILABILITY, "already in use"),
                row(new Action.CancelTimers(0, "rent")));
    }

    @BeforeAll
    static void found(@TempDir Path temp) throws Exception {
        own = CannedCluster.found(temp);
        cluster = new CannedCluster(own);
    }

    @Test
    void tableListsEveryAction() {
        assertThat(table().flatMap(row -> row.actions().stream()).<Class<?>>map(Object::getClass))
                .containsAll(records(Action.class).toList());
    }

    private static Stream<Class<?>> records(Class<?> type) {
        return type.isSealed()
                ? Stream.of(type.getPermittedSubclasses()).flatMap(SameRisksTest::records)
                : Stream.of(type);
    }

    @ParameterizedTest
    @MethodSource("table")
    void allPathsFindTheSameRisks(Row row) throws Exception {
        List<Action> actions = row.actions();
        Proposal proposal = proposal(actions);
        List<Risk> risks = Review.of(actions, SnapshotReader.read(cluster, actions), List.of())
                .risks();
        assertThat(risks).zipSatisfy(row.risks(), (found, expected) -> {
            assertThat(found.text()).contains(expected.text());
            assertThat(found.kind()).as(found.text()).isEqualTo(expected.kind());
        });

        List<String> texts = risks.stream().map(Risk::text).toList();
        PrintWriter description = new PrintWriter(new StringWriter());
        assertThat(refusedRisks(options -> ChangeReview.confirm(cluster, actions, List.of(), options)))
                .isEqualTo(texts);
        assertThat(refusedRisks(
                        options -> ChangeReview.confirm(cluster, own, proposal, List.of(), options, description)))
                .isEqualTo(texts);
        assertThat(refusedRisks(options -> ChangeReview.confirmSubmission(cluster, proposal, options)))
                .isEqualTo(texts);
        assertThat(risks.stream().filter(refusedByTheLibrary(proposal)))
                .isEqualTo(risks.stream().filter(risk -> risk.kind() == DATA).toList());
    }

    private static Proposal proposal(List<Action> actions) {
        return new Proposal(
                cluster.cluster().clusterId(),
                cluster.cluster().charter().id(),
                1,
                System.currentTimeMillis() + Proposal.VALIDITY_MAX.toMillis(),
                actions);
    }

    @Test
    void libraryProbesNoReplicaForAChangeThatCannotLoseData() throws Exception {
        int before = cluster.probeCount;

        var unused = refusedByTheLibrary(proposal(List.of(grant("birch", "bank"))));

        assertThat(cluster.probeCount).isEqualTo(before);
    }

    /** This row is separate, because each path waits for the ledgers to catch up. */
    @Test
    @Tag("slow")
    void removalWithTooFewCompleteLedgersIsRefusedOnAllPaths() throws Exception {
        allPathsFindTheSameRisks(
                row(new Action.RemoveReplica(2), new Action.AddReplica("cedar", new ReplicaInfo(4, "host", 5, KEY)))
                        .risk(DATA, "could lose ledger entries"));
    }

    @Command
    static final class RiskyCommand {
        @Mixin
        private RiskOptions risks;
    }

    /** Returns the warnings of a command, and checks that it refuses if and only if it has printed any. */
    private static List<String> refusedRisks(Consumer<RiskOptions> review) {
        RiskyCommand command = new RiskyCommand();
        StringWriter err = new StringWriter();
        new CommandLine(command).setErr(new PrintWriter(err, true)).parseArgs("--strict");
        CliException refusal = catchThrowableOfType(CliException.class, () -> review.accept(command.risks));
        List<String> warnings = err.toString()
                .lines()
                .filter(line -> line.startsWith("Warning: "))
                .map(line -> line.substring("Warning: ".length()))
                .toList();
        assertThat(refusal != null).as("%s%s", err, refusal).isEqualTo(!warnings.isEmpty());
        return warnings;
    }

    /** The proposal has no approvals, so its submission fails in any case. */
    private static Predicate<Risk> refusedByTheLibrary(Proposal proposal) throws ReflectiveOperationException {
        Constructor<AdminClient> constructor =
                AdminClient.class.getDeclaredConstructor(AdminConnection.class, boolean.class);
        constructor.setAccessible(true);
        AdminClient admin = constructor.newInstance(cluster, false);
        AdminException failure = catchThrowableOfType(AdminException.class, () -> admin.submit(proposal, List.of()));
        return risk -> failure.reason() == AdminException.Reason.RISK_NOT_ACCEPTED
                && failure.getMessage().contains(risk.text());
    }

    private static ClientRecord client(String owner, String... prefixes) {
        return new ClientRecord(KEY, "", owner, rights(prefixes));
    }

    private static Rights rights(String... prefixes) {
        return new Rights(false, Stream.of(prefixes).map(Bytes::utf8).toList());
    }

    private static Action grant(String organization, String... services) {
        return new Action.SetGrant(new Grant(organization, List.of(services), Rights.ALL, 1, 1, 1));
    }
}
