package io.pbft.cli.run;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.guest.GuestService;
import io.pbft.guest.linux.KernelVersion;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.Feature;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import io.pbft.zookeeper.tree.TreeMachine;
import io.pbft.zookeeper.tree.TreeRequest;
import java.util.List;
import java.util.function.Function;

/** The services that {@code pbft replica} hosts. */
public final class BuiltInServices {
    private BuiltInServices() {}

    /** Returns the state machine for a replica of the given cluster. */
    public static Services of(ClusterConfig cluster) {
        return of(cluster, GuestService.create()::withKernel);
    }

    /** Like {@link #of(ClusterConfig)}, with a different implementation of the guest service for fault injection. */
    public static Services of(ClusterConfig cluster, Function<KernelVersion, StateMachine> guests) {
        return Services.of(new KvStateMachine())
                .with(TreeRequest.SERVICE, new UnlistedService(treeVersions(cluster)))
                .with(EtcdMachine.SERVICE, etcdVersions(cluster))
                .with(GuestRequest.SERVICE, guestVersions(cluster, guests));
    }

    /**
     * In a cluster of generation 2 or later, version 2 already behaves like version 3. Such a cluster cannot omit version
     * 2, because it may have been restored from a backup in which that version is active.
     */
    private static Releases guestVersions(ClusterConfig cluster, Function<KernelVersion, StateMachine> guests) {
        KernelVersion initial = Feature.REVISED_BUILT_IN_SERVICES.isInitialIn(cluster.clusterId())
                ? KernelVersion.V3
                : KernelVersion.V2;
        return addedByUpgrade(cluster, Feature.ETCD_AND_GUESTS, GuestRequest.SERVICE, guests.apply(initial))
                .with(3, guests.apply(KernelVersion.V3), state -> {});
    }

    /** Clusters of generation 2 start at version 3, and {@code pbft restore} activates it in an older backup. */
    private static Releases etcdVersions(ClusterConfig cluster) {
        return Feature.REVISED_BUILT_IN_SERVICES.isInitialIn(cluster.clusterId())
                ? Releases.of(EtcdMachine.SERVICE, 3, new EtcdMachine())
                : addedByUpgrade(cluster, Feature.ETCD_AND_GUESTS, EtcdMachine.SERVICE, EtcdMachine.version2())
                        .with(3, new EtcdMachine(), state -> {});
    }

    /**
     * In a cluster of generation 2 or later, version 1 already behaves like version 2. Such a cluster cannot omit version
     * 1, because an imported or restored tree may have no version.
     */
    private static Releases treeVersions(ClusterConfig cluster) {
        TreeMachine latest = TreeMachine.version2();
        TreeMachine initial =
                Feature.REVISED_BUILT_IN_SERVICES.isInitialIn(cluster.clusterId()) ? latest : new TreeMachine();
        return Releases.of(TreeRequest.SERVICE, 1, initial).with(2, latest, state -> {});
    }

    /**
     * Wraps a service that older releases lack, so that a rolling upgrade can add it. Version 1 behaves as if the
     * service did not exist, and version 2 is the service. An older cluster stays at version 1 until an administrator
     * runs {@code pbft upgrade activate --service NAME=2}.
     *
     * @param feature clusters that were created with this feature start at version 2
     */
    static Releases addedByUpgrade(ClusterConfig cluster, Feature feature, String name, StateMachine machine) {
        return feature.isInitialIn(cluster.clusterId())
                ? Releases.of(name, 2, machine)
                : Releases.of(name, 1, new AbsentService()).with(2, machine, state -> {});
    }

    /** Omits a service that had no versions in release 0.3.0 from the replicated error for an unknown service. */
    private record UnlistedService(Releases releases) implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            return releases.apply(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return releases.query(operation, state);
        }

        @Override
        public List<VersionedService> versionedServices() {
            VersionedService service = releases.versionedServices().get(0);
            return List.of(new VersionedService(service.name(), service.versions(), service.activation(), false));
        }
    }

    /** Fails every operation with exactly the result that release 0.2.0 produces for an unknown service. */
    private static final class AbsentService implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            return query(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            throw new IllegalArgumentException("this cluster has no service of that name");
        }
    }
}
