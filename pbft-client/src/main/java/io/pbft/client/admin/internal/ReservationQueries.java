package io.pbft.client.admin.internal;

import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.AdminException.Reason;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult.Reservations;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.ServiceReport;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Reads the identities and the used keys, and explains why they rule out a proposal. */
public record ReservationQueries(AdminConnection connection) {
    /** Returns all pages as one, or empty if the feature level in the replicas' reports is too low for the request. */
    public Optional<Reservations> read(List<ServiceReport.Entry> services) {
        if (services.stream()
                .noneMatch(entry -> entry.name().equals(FeatureLevel.SERVICE)
                        && entry.kind().equals(ServiceReport.BUILT_IN)
                        && entry.version() >= Feature.MEMBER_IDENTITIES.level())) {
            return Optional.empty();
        }
        List<PublicKey> keys = new ArrayList<>();
        Reservations page;
        do {
            Bytes after =
                    keys.isEmpty() ? Bytes.EMPTY : keys.get(keys.size() - 1).encoded();
            page = connection.call(new AdminOperation.ListReservations(after), Reservations.class);
            keys.addAll(page.keys());
        } while (page.hasMore());
        return Optional.of(new Reservations(page.identities(), keys, false));
    }

    public Optional<Reservations> read() {
        return read(new JarManager(connection).services());
    }

    /** Below feature level 4, this misses the keys that a rotation, an expulsion or a successor has retired. */
    void requireUnusedKeys(ClusterConfig active, Proposal proposal) {
        EraConfig era = EraConfig.of(active);
        if (era.keysAssignedBy(proposal).isEmpty()) {
            return;
        }
        List<PublicKey> used = new ArrayList<>(read().map(Reservations::keys).orElse(List.of()));
        connection.readRegistry().registrations().forEach(client -> used.add(client.key()));
        // A proposal for a new era replaces the waiting one, so it may take over its keys.
        if (proposal.kind() != Action.Kind.ERA) {
            connection
                    .eraStatus()
                    .waitingPlan()
                    .ifPresent(plan -> used.addAll(plan.plan().keys()));
        }
        era.reusedKeyProblem(proposal, used).ifPresent(problem -> {
            throw new AdminException(Reason.KEY_IN_USE, "cannot propose this change, because " + problem);
        });
    }

    /** Returns the reservations if the proposal restores an identity. Fails if the feature level is too low for the proposal. */
    Optional<Reservations> requireSupport(Proposal proposal) {
        connection.requireLevelForRights(proposal.featureLevelOfRights());
        if (proposal.actions().stream().noneMatch(Action.RestoreIdentity.class::isInstance)) {
            return Optional.empty();
        }
        return Optional.of(read().orElseThrow(() -> new AdminException(
                Reason.UNSAFE,
                "cannot restore an identity, because that needs feature level 4. Upgrade all replicas, and propose:"
                        + " pbft upgrade activate --service pbft-features=4")));
    }

    void requireRestorable(ClusterConfig active, Proposal proposal) {
        Optional<Reservations> found = requireSupport(proposal);
        for (Action action : proposal.actions()) {
            if (action instanceof Action.RestoreIdentity restore) {
                found.flatMap(all -> all.identities().obstacle(active.charter(), restore))
                        .ifPresent(reason -> {
                            throw new AdminException(Reason.REJECTED, "cannot restore the identity, because " + reason);
                        });
            }
        }
    }
}
