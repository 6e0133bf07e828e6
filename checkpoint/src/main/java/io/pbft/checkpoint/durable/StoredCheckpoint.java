package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.nodelog.NodeRef;
import io.pbft.checkpoint.tree.CheckpointId;

/**
 * A stored checkpoint.
 *
 * @param liveBytes the size that its tree would have in a log without garbage
 */
record StoredCheckpoint(long seq, NodeRef root, long liveBytes) {
    CheckpointId id() {
        return new CheckpointId(seq, root.digest());
    }
}
