package io.pbft.guest.machine;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.guest.wire.FieldCodec;
import io.pbft.protocol.wire.WireReader;
import java.util.List;

/** The part of a guest's record that changes with every step. Each operation decodes its own mutable copy. */
final class GuestProgress {
    /** Identifies the stored formats of release 0.3.0. Later changes of behavior are kernel versions. */
    static final int FORMAT_VERSION = 3;

    /** Covers the guest's whole history: its definition, its log entries with their outputs, and its snapshots. */
    Digest historyDigest = Digest.ZERO;

    int logEntryCount;
    long logBytes;
    /** The cost of replaying the log. */
    long logInstructions;

    /** The batch of the last snapshot, and how many batches must pass before the next one. */
    long lastSnapshotSeq;

    long snapshotCooldownBatches;
    long startedMillis;

    /** Whether the owner has asked the process to end, so that it must not be restarted. */
    boolean stopping;

    String lastExit = "";
    long startCount;
    long stepCount;
    long instructions;
    long snapshotCount;
    final Sessions sessions = new Sessions();

    static GuestProgress of(StateView state, String name) {
        return FieldCodec.decode(
                state.get(Keys.guestProgress(name)).orElseThrow(() -> GuestDefinition.notFoundException(name)),
                GuestProgress::read);
    }

    /** Returns whether enough batches have passed since the last snapshot. A restored backup may restart the count. */
    boolean maySnapshot(long seq) {
        return seq < lastSnapshotSeq || seq - lastSnapshotSeq >= snapshotCooldownBatches;
    }

    void extendHistoryDigest(Bytes event) {
        historyDigest = Digest.ofBoth(historyDigest.toBytes(), event);
    }

    Bytes encode() {
        return FieldCodec.encode(out -> {
            out.u32(FORMAT_VERSION);
            out.digest(historyDigest);
            out.u32(logEntryCount);
            List.of(logBytes, logInstructions, lastSnapshotSeq, snapshotCooldownBatches, startedMillis)
                    .forEach(out::i64);
            out.bool(stopping);
            FieldCodec.putText(out, lastExit);
            List.of(startCount, stepCount, instructions, snapshotCount).forEach(out::i64);
            sessions.put(out);
        });
    }

    private static GuestProgress read(WireReader in) {
        int version = FieldCodec.readNonNegativeInt(in, "version");
        if (version != FORMAT_VERSION) {
            throw new IllegalStateException("The guest was started on machine version " + version
                    + ", which this build does not contain. Remove the guest with --force and start it again");
        }
        GuestProgress head = new GuestProgress();
        head.historyDigest = in.digest("chain");
        head.logEntryCount = FieldCodec.readNonNegativeInt(in, "entries");
        head.logBytes = in.i64("log");
        head.logInstructions = in.i64("log");
        head.lastSnapshotSeq = in.i64("snapshot");
        head.snapshotCooldownBatches = in.i64("snapshot");
        head.startedMillis = in.i64("started");
        head.stopping = in.bool("stopping");
        head.lastExit = FieldCodec.readText(in, "exit");
        head.startCount = in.i64("starts");
        head.stepCount = in.i64("steps");
        head.instructions = in.i64("instructions");
        head.snapshotCount = in.i64("snapshots");
        head.sessions.read(in);
        return head;
    }
}
