package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.ChildProcess;
import io.pbft.checkpoint.tree.RootCalculator;
import io.pbft.crypto.Digest;
import java.nio.file.Path;
import java.util.concurrent.locks.LockSupport;

/** Reads a checkpoint from a running replica, like a backup, and keeps the snapshot open until it is killed. */
final class SnapshotChild {
    private SnapshotChild() {}

    /** Takes the data directory, the checkpoint's sequence number and its root. */
    public static void main(String[] arguments) {
        long seq = Long.parseLong(arguments[1]);
        Digest root = Digest.fromHex(arguments[2]);
        try (StateSnapshot snapshot =
                StateSnapshot.open(Path.of(arguments[0]), true, seq, root).orElseThrow()) {
            Digest read = RootCalculator.of(snapshot.entries());
            ChildProcess.reports().println(read.equals(root) ? "the same" : "something else");
            ChildProcess.reports().println(1);
            while (true) {
                LockSupport.park();
            }
        }
    }
}
