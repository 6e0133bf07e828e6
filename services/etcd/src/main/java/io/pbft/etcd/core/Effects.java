package io.pbft.etcd.core;

import io.pbft.crypto.Bytes;

/** The actions that the driver performs for the front end. */
@FunctionalInterface
public interface Effects {
    /** How the cluster executes a command. */
    enum Mode {
        /** As an ordered operation. */
        ORDERED,
        /** As a linearizable read. */
        FAST,
        /** As a read on which f + 1 replicas agree, and which may be out of date. */
        STALE
    }

    /**
     * Sends a command to the etcd service. The driver later calls either {@link FrontEnd#onResponse} or {@link
     * FrontEnd#onFailure} with the same ID, exactly once and not from within this method.
     */
    void send(long id, Mode mode, Bytes command);
}
