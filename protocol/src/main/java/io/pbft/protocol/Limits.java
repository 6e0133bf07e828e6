package io.pbft.protocol;

import org.jetbrains.annotations.ApiStatus;

/**
 * Fixed limits on message sizes and memory use that a peer could try to exceed. Tunable values are in {@link
 * ProtocolParameters}, which validates them against these limits.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class Limits {
    public static final int REPLICAS_MIN = 4;
    public static final int REPLICAS_MAX = 31;
    public static final int CLIENTS_MAX = 65_536;

    /** The maximum size of one application operation, and of one result. */
    public static final int OPERATION_BYTES_MAX = 256 << 10;

    public static final int RESULT_BYTES_MAX = 256 << 10;

    /** The maximum count and total size of the operations that share one client signature. */
    public static final int REQUEST_OPERATIONS_MAX = 1_024;

    public static final int REQUEST_BYTES_MAX = 1 << 20;

    /** The maximum number of requests in a batch, and the maximum size of the encoded batch. */
    public static final int BATCH_REQUESTS_MAX = 4_096;

    public static final int BATCH_BYTES_MAX = 4 << 20;

    /** The maximum number of operations across all requests of a batch. */
    public static final int BATCH_OPERATIONS_MAX = 8_192;

    /** The maximum number of leaves in a reply tree, which may span several batches, and of items in a REPLY. */
    public static final int REPLY_LEAVES_MAX = 65_536;

    /** The maximum log size L, which is the distance between the low and high watermarks. */
    public static final int WINDOW_MAX = 1_024;

    /** Once the operations above the stable checkpoint reach this size, the primary gives priority to a checkpoint. */
    public static final long LOG_BYTES_MAX = 40L << 20;

    /** The maximum number of outstanding operations in one client session. */
    public static final int SESSION_WINDOW_MAX = 8_192;

    /** The maximum number of sessions that replicas track for one client. */
    public static final int SESSIONS_PER_CLIENT_MAX = 64;

    /** Bounds on the total size of the unacknowledged results that a replica retains for all clients. */
    public static final int KEPT_RESULT_BYTES_MIN = 1 << 10;

    public static final int KEPT_RESULT_BYTES_MAX = 1 << 30;

    /** The maximum length of a Merkle path in a reply tree, which is enough for the largest batch. */
    public static final int MERKLE_PATH_MAX = 32;

    /** The maximum size of a key, and of a value, in the replicated state. */
    public static final int KEY_BYTES_MAX = 4 << 10;

    public static final int VALUE_BYTES_MAX = 256 << 10;

    /** The maximum number of state tree nodes in a message, and the maximum size of a node or a message of nodes. */
    public static final int STATE_NODES_MAX = 256;

    public static final int STATE_NODE_BYTES_MAX = 8 << 20;
    public static final int STATE_PATH_BYTES_MAX = 64;

    /** The maximum size and link count of the event chain in one message. */
    public static final int EVENTS_BYTES_MAX = 1 << 20;

    public static final int EVENT_LINKS_MAX = 1_024;

    /** The maximum total size of the events of one batch, and the overhead charged for each event. */
    public static final int EMITTED_BYTES_MAX = 8 << 20;

    public static final int EMITTED_EVENT_BYTES = 64;

    /** The maximum total size of the events that a replica retains. */
    public static final int KEPT_EVENT_BYTES_MAX = 1 << 30;

    /** The maximum number of batches requested in one message. */
    public static final int FETCH_BATCHES_MAX = 64;

    /** The maximum frame size. The largest message is a NEW-VIEW of the largest cluster with a full window. */
    public static final int FRAME_BYTES_MAX = 32 << 20;

    private Limits() {}
}
