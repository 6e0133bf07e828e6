package io.pbft.cli.backup;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Digest;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.membership.Feature;
import io.pbft.replica.Releases;
import io.pbft.replica.VersionedService;
import io.pbft.replica.service.Services;
import java.util.OptionalLong;

/** Adapts the etcd service's part of a restored state to the new cluster. */
final class EtcdRestoreMigration {
    private EtcdRestoreMigration() {}

    /**
     * Activates the version at which new clusters start, and optionally advances the revision.
     *
     * @param clusterId the ID of the new cluster
     * @return the new revision, or empty if it is unchanged
     */
    static OptionalLong apply(State restored, Digest clusterId, boolean advance, long nowMillis) {
        OptionalLong[] revision = {OptionalLong.empty()};
        Services.migration(EtcdMachine.SERVICE, state -> {
                    Releases releases = Releases.of(EtcdMachine.SERVICE, 3, new EtcdMachine());
                    VersionedService etcd = VersionedService.find(releases, EtcdMachine.SERVICE);
                    if (etcd.activeVersion(state) == 2) {
                        etcd.activation().activate(2, 3, state);
                    }
                    if (advance && etcd.activeVersion(state) == 3) {
                        revision[0] = EtcdMachine.advanceAfterRestore(state, nowMillis);
                    } else if (advance && Feature.EMBEDDED_REVISIONS.isInitialIn(clusterId)) {
                        revision[0] = advanceEmbedded(state, nowMillis);
                    }
                })
                .accept(restored);
        return revision[0];
    }

    /** An embedded replica may host the service without a version, or use its name for a different service. */
    private static OptionalLong advanceEmbedded(State state, long nowMillis) {
        try {
            return EtcdMachine.advanceAfterRestore(state, nowMillis);
        } catch (MalformedMessage differentService) {
            return OptionalLong.empty();
        }
    }
}
