package io.pbft.client.admin.internal.review;

import io.pbft.client.admin.AdminException;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.EraConfig;
import java.util.List;
import java.util.stream.Collectors;

/**
 * Everything that a user should know before a change. A review does not validate the change, so it also accepts actions that
 * the cluster would reject.
 *
 * @param notes remarks on the effect of the change in this cluster, which never stop it
 * @param explanations the usual consequences of the actions, for an approver who has not chosen them
 */
public record Review(List<Risk> risks, List<String> notes, List<String> explanations) {
    /** The explanation that a reviewer's own trial of the jar makes unnecessary. */
    public static final String UNTRIED =
            "The new version may take indexes offline, or fail to read stored rows. Run 'pbft service"
                    + " try --json' on a new backup, and pass its output to 'pbft proposal show --trial'.";

    /** Follows each statement that a unique index may reject writes. */
    public static final String TWO_VERSIONS =
            "To avoid that, add it as a plain index in one version, and make it unique in the next, once"
                    + " 'pbft status' no longer shows its build. That needs feature level 8.";

    /** The note for a jar with a unique index. Only a trial can show whether the activation builds that index. */
    public static final String UNIQUE_INDEX =
            "If this version adds or changes a unique index of a large table, every write that adds a key fails"
                    + " until the index is built. " + TWO_VERSIONS;

    /**
     * Reviews actions of any kinds.
     *
     * @param jars the findings in those of the activated jars that the caller has
     */
    public static Review of(List<Action> actions, ClusterSnapshot snapshot, List<ScannedJar> jars) {
        Findings findings = new Findings();
        EraRisks era = new EraRisks(snapshot, findings);
        ClientRisks clients = new ClientRisks(snapshot, actions, findings);
        ServiceRisks services = new ServiceRisks(snapshot, findings);
        for (Action action : actions) {
            switch (action) {
                case Action.Era change -> era.review(change);
                case Action.Client change -> clients.review(change);
                case Action.Service change -> services.review(change);
            }
        }
        era.reviewResult(actions);
        jars.forEach(services::reviewCode);
        services.reviewUniqueIndexes(actions, jars);
        return findings.toReview();
    }

    /** Reviews the actions of a proposal, which may itself be waiting for new replicas. */
    public static Review of(Proposal proposal, ClusterSnapshot snapshot, List<ScannedJar> jars) {
        return of(proposal.actions(), snapshot.withoutWaiting(proposal.digest()), jars);
    }

    /** Reviews the first configuration of a consortium. */
    public static Review ofGenesis(ClusterConfig genesis, List<ScannedJar> jars) {
        Findings findings = new Findings();
        ServiceRisks services = new ServiceRisks(ClusterSnapshot.of(genesis), findings);
        services.reviewGenesis();
        jars.forEach(services::reviewCode);
        StallRisks.of(EraOutline.of(EraConfig.of(genesis))).forEach(findings::risk);
        return findings.toReview();
    }

    /** Reviews the replacement of a cluster's administrators with the charter in {@code adopted}. */
    public static Review ofAdoption(ClusterConfig cluster, EraConfig adopted) {
        Findings findings = new Findings();
        new EraRisks(ClusterSnapshot.of(cluster), findings).reviewAdoption(adopted);
        return findings.toReview();
    }

    /** Returns whether the actions can have a risk to data in any cluster. */
    public static boolean canRiskData(List<Action> actions) {
        return actions.stream()
                .anyMatch(action -> action instanceof Action.RemoveReplica
                        || action instanceof Action.Expel
                        || action instanceof Action.ActivateService
                        || (action instanceof Action.ChangeJar change
                                && !change.next().isRetired()));
    }

    /** Applies the rule of {@code AdminClient}, which refuses only the risks to data. */
    public void requireNoRiskToData() {
        String texts = risks.stream()
                .filter(risk -> risk.kind() == Risk.Kind.DATA)
                .map(Risk::text)
                .collect(Collectors.joining(" "));
        if (!texts.isEmpty()) {
            throw new AdminException(
                    AdminException.Reason.RISK_NOT_ACCEPTED,
                    texts + " Nothing was changed. To accept the risk, repeat the call on"
                            + " AdminClient.acceptingRisks().");
        }
    }
}
