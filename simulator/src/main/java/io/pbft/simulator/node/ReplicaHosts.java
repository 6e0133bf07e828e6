package io.pbft.simulator.node;

import io.pbft.protocol.membership.AdminResult;
import io.pbft.replica.core.Config;

/** The actions that administrators perform directly on replica hosts, outside the protocol. */
public interface ReplicaHosts {
    /** Installs the key that the replica will use in the next era. */
    void stageNextEraKey(int replica, NodeKey next);

    /** Starts a new replica in the current era. */
    void start(int replica, AdminResult.EraStatus now);

    void stop(int replica);

    /** Returns whether the replica is running and voting. */
    boolean isVoting(int replica);

    /** Stops a replica and keeps it down until {@link #reinstall}. */
    void stopUntilReinstall(int replica);

    /** Starts a held replica in the current era, with a new key and an empty disk. */
    void reinstall(int replica, NodeKey key, AdminResult.EraStatus now);

    /** Returns the configuration of any replica, for the fields that never change. */
    Config anyReplicaConfig();
}
