package io.pbft.replica.driver;

/** The stages of an operation on a replica, in order from request to reply. Stages may be skipped. */
public enum Stage {
    /**
     * The primary has received the request, but earlier batches are still in flight and it is not yet in a batch.
     * {@link DriverListener#onStageEntered} does not report this stage.
     */
    QUEUE,
    /** This replica has proposed or accepted the batch and is waiting for PREPAREs from its peers. */
    PREPARE,
    /** The batch is prepared, and this replica is signing and journaling its COMMIT. */
    JOURNAL,
    /** The COMMIT was sent. The replica is waiting for its peers' COMMITs or for earlier batches to execute. */
    COMMIT,
    /** The state machine is executing the batch. */
    EXECUTE,
    /** The replies are being signed and passed to the network. */
    REPLY
}
