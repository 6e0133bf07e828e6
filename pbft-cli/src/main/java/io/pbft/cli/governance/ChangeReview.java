package io.pbft.cli.governance;

import io.pbft.audit.determinism.JarScan;
import io.pbft.cli.support.RiskOptions;
import io.pbft.client.admin.internal.AdminConnection;
import io.pbft.client.admin.internal.JarManager;
import io.pbft.client.admin.internal.SnapshotReader;
import io.pbft.client.admin.internal.review.ClusterSnapshot;
import io.pbft.client.admin.internal.review.Review;
import io.pbft.client.admin.internal.review.ScannedJar;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.service.JarVersion;
import io.pbft.support.CliException;
import io.pbft.support.jar.ServiceFiles;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Collects the inputs of a {@link Review} for a command. Each {@code confirm} method prints all notes and risks, and only then
 * prompts or refuses, so that {@code --accept-risks} waives no risk that a refusal has not shown.
 */
public final class ChangeReview {
    private static final String ONLINE = "the running cluster";

    private ChangeReview() {}

    /**
     * Confirms a change that administrators sign.
     *
     * @param jars the files of the jars that the actions activate
     */
    public static void confirm(AdminConnection connection, List<Action> actions, List<Path> jars, RiskOptions risks) {
        ClusterSnapshot snapshot = readForNewChange(connection, actions, risks);
        risks.confirm(Review.of(actions, snapshot, scan(jars, actions, snapshot)));
    }

    /** Confirms a new proposal, and prints its description on {@code out}. */
    public static void confirm(
            AdminConnection connection,
            OrganizationDirectory own,
            Proposal proposal,
            List<Path> jars,
            RiskOptions risks,
            PrintWriter out) {
        ClusterSnapshot snapshot = readForNewChange(connection, proposal.actions(), risks);
        Signable.of(proposal, snapshot, ONLINE, own, jars).review().confirm(risks, out);
    }

    /** Confirms a new proposal for a cluster that does not respond, against the saved files. */
    public static void confirmOffline(
            ClusterConfig cluster, OrganizationDirectory own, Proposal proposal, RiskOptions risks, PrintWriter out) {
        Signable.of(proposal, cluster, own, List.of()).review().confirm(risks, out);
    }

    /** Confirms the submission of a proposal, whose risks may have arisen after its approval. */
    static void confirmSubmission(AdminConnection connection, Proposal proposal, RiskOptions risks) {
        ClusterSnapshot snapshot = SnapshotReader.read(connection, proposal.actions());
        // Otherwise, the submission will report that the proposal is stale or was executed.
        if (proposal.charterId().equals(snapshot.cluster().charter().id())) {
            risks.confirm(Review.of(proposal, snapshot, List.of()));
        }
    }

    private static ClusterSnapshot readForNewChange(
            AdminConnection connection, List<Action> actions, RiskOptions risks) {
        ClusterSnapshot snapshot = SnapshotReader.read(connection, actions);
        for (Action action : actions) {
            if (action instanceof Action.ChangeJar change && snapshot.services().isPresent()) {
                JarManager.requireSupported(change, snapshot.featureLevel());
            }
        }
        return risks.ignoresReplicas() ? snapshot.withReplicas(Optional.empty()) : snapshot;
    }

    static List<ScannedJar> scan(List<Path> files, List<Action> actions, ClusterSnapshot snapshot) {
        List<JarVersion> named = actions.stream()
                .filter(Action.ChangeJar.class::isInstance)
                .map(action -> ((Action.ChangeJar) action).next())
                .toList();
        return scan(files, named, snapshot.featureLevel());
    }

    /** Scans the reviewer's copies of the {@code named} jars, without running their code. */
    static List<ScannedJar> scan(List<Path> files, List<JarVersion> named, int featureLevel) {
        for (Path file : files) {
            if (!named.contains(ServiceFiles.readPinned(file).version())) {
                throw CliException.failed("cannot review " + file + ", because the document names no jar with its"
                        + " digest and version. Obtain the right jar before you approve");
            }
        }
        return files.stream().map(file -> JarScan.review(file, featureLevel)).toList();
    }

    /** Fails if the reviewer has passed a jar for a kind of document that cannot name one. */
    static void requireNoJar(List<Path> files) {
        scan(files, List.of(), FeatureLevel.NEWEST);
    }
}
