package io.pbft.client.admin.internal;

import io.pbft.client.admin.ProposalStatus;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.ServiceReport.Entry;
import io.pbft.protocol.service.JarVersion;
import java.util.List;
import java.util.Optional;

/**
 * Determines a proposal's status by submitting it without approvals. Replicas check for repetition, expiry and staleness
 * before they count approvals, so the reason for the rejection reveals the status.
 */
public record ProposalStatusQuery(AdminConnection connection, Proposal proposal) {
    /** Each configuration costs one request, and proactive recovery adds configurations forever. */
    private static final int SEARCHED_CONFIGURATIONS_MAX = 256;

    public ProposalStatus read() {
        Proposals.requireValidKeys(proposal);
        // These reads precede the verdict. Otherwise, a concurrent execution would make the proposal appear stale, and
        // a concurrent cancellation would make it appear executed.
        ClusterConfig active = connection.activeConfig(connection.eraStatus());
        new ReservationQueries(connection).requireSupport(proposal);
        boolean sameCharter = active.charter().id().equals(proposal.charterId());
        boolean outdated = sameCharter && isOutdated();
        Proposal.Approved unapproved = new Proposal.Approved(proposal, List.of());
        AdminResult.ChangeResult result =
                connection.call(new AdminOperation.SubmitProposal(unapproved), AdminResult.ChangeResult.class);
        boolean startsEra = proposal.kind() == Action.Kind.ERA;
        if (result.verdict() == Verdict.ALREADY_EXECUTED) {
            return startsEra && sameCharter ? ProposalStatus.WAITING : outcomeIfAccepted();
        }
        if (result.verdict() == Verdict.TOO_LATE && startsEra) {
            return sameCharter ? ProposalStatus.EXPIRED : searchHistory(active, result.number());
        }
        return switch (result.verdict()) {
            case NOT_APPROVED -> outdated ? ProposalStatus.STALE : ProposalStatus.OPEN;
            case STALE -> ProposalStatus.STALE;
            case TOO_LATE -> ProposalStatus.EXPIRED_OR_EXECUTED;
            default -> throw ProposalErrors.explain(result.verdict(), active, unapproved);
        };
    }

    /** Exactly one proposal ends each charter, and the history retains it. */
    private ProposalStatus searchHistory(ClusterConfig active, long latest) {
        if (active.charter().id().equals(proposal.digest())) {
            return ProposalStatus.EXECUTED;
        }
        for (long number = latest; number > Math.max(1, latest - SEARCHED_CONFIGURATIONS_MAX); number--) {
            if (connection.readChangeProof(number) instanceof AdminResult.PlanProof proof) {
                Optional<Proposal> adopted = proof.plan().plan().proposal().map(Proposal.Approved::proposal);
                if (adopted.isPresent() && adopted.get().charterId().equals(proposal.charterId())) {
                    return adopted.get().equals(proposal) ? ProposalStatus.EXECUTED : ProposalStatus.EXPIRED;
                }
            }
        }
        return ProposalStatus.EXPIRED_OR_EXECUTED;
    }

    /** Returns whether a client, setting or version that the proposal replaces has changed. */
    private boolean isOutdated() {
        if (proposal.kind() != Action.Kind.SERVICE) {
            return proposal.kind() == Action.Kind.CLIENT
                    && connection.readRegistry().clients().stream()
                            .anyMatch(client ->
                                    proposal.actions().stream().anyMatch(action -> conflicts(action, client)));
        }
        return switch (proposal.actions(Action.Service.class).getFirst()) {
            case Action.ChangeSettings change ->
                new SettingsQueries(connection).read().revision() > change.revision();
            case Action.ActivateService activate -> version(service(activate.service())) > activate.fromVersion();
            case Action.ChangeJar change -> {
                Optional<Entry> now = service(change.next().service());
                yield version(now) > change.previousVersion()
                        || now.flatMap(Entry::toJarVersion).stream()
                                .anyMatch(jar -> !jar.digest().equals(change.replaced()));
            }
            case Action.CancelTimers _ -> false;
        };
    }

    private static boolean conflicts(Action action, Registration client) {
        if (action instanceof Action.UpdateClient update && update.id() == client.id()) {
            return !client.active() || !ClientRecord.of(client).equals(update.before());
        } else if (action instanceof Action.RevokeClient revoke && revoke.id() == client.id()) {
            return !client.active() || !client.owner().equals(revoke.owner());
        }
        return action instanceof Action.AddClient add && add.client().key().equals(client.key());
    }

    /** Replicas record a change to a service or setting as accepted even if it then fails, so this checks its effect. */
    private ProposalStatus outcomeIfAccepted() {
        if (proposal.kind() != Action.Kind.SERVICE) {
            return ProposalStatus.EXECUTED;
        }
        return switch (proposal.actions(Action.Service.class).getFirst()) {
            case Action.ChangeSettings change -> {
                ClusterSettings now = new SettingsQueries(connection).read();
                boolean matches = now.limitBytes() == change.limitBytes()
                        && now.disabled().equals(change.disabled());
                yield outcome(now.revision(), change.revision() + 1, matches);
            }
            case Action.ActivateService activate ->
                activationOutcome(activate.toVersion(), service(activate.service()));
            case Action.ChangeJar change ->
                jarOutcome(change.next(), service(change.next().service()));
            case Action.CancelTimers _ -> ProposalStatus.EXECUTED;
        };
    }

    /** Reports are not ordered and may lag, so an earlier version does not prove a failure. */
    static ProposalStatus activationOutcome(int version, Optional<Entry> reported) {
        return version(reported) == version ? ProposalStatus.EXECUTED : ProposalStatus.ACCEPTED;
    }

    /** Only different code under the proposed version proves a failure. A retirement retains the version without its digest. */
    static ProposalStatus jarOutcome(JarVersion next, Optional<Entry> reported) {
        if (reported.equals(Optional.of(Entry.of(next)))) {
            return ProposalStatus.EXECUTED;
        }
        boolean erased = reported.equals(Optional.of(Entry.of(JarVersion.retired(next.service(), next.version()))));
        return version(reported) != next.version() || next.isRetired() || erased
                ? ProposalStatus.ACCEPTED
                : ProposalStatus.FAILED;
    }

    private static ProposalStatus outcome(long version, long proposedVersion, boolean contentMatches) {
        if (version > proposedVersion) {
            return ProposalStatus.ACCEPTED;
        }
        return version == proposedVersion && contentMatches ? ProposalStatus.EXECUTED : ProposalStatus.FAILED;
    }

    private Optional<Entry> service(String name) {
        return new JarManager(connection).find(name);
    }

    /** Returns -1 if too few replicas report the service. */
    private static int version(Optional<Entry> service) {
        return service.map(Entry::version).orElse(-1);
    }
}
