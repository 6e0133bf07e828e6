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
    static final int MACHINE_VERSION = 3;

    /** Covers the guest's whole history: its definition, its log entries with their outputs, and its snapshots. */
    Digest historyDigest = Digest.ZERO;

    int logEntries;
    long logBytes;
    /** The cost of replaying the log. */
    long logInstructions;

    /** The batch of the last snapshot, and how many batches must pass before the next one. */
    long snapshotSeq;

    long snapshotBatches;
    long startedMillis;

    /** Whether the owner has asked the process to end, so that it must not be restarted. */
    boolean stopping;

    String lastExit = "";
    long starts;
    long steps;
    long instructions;
    long snapshots;
    final Sessions sessions = new Sessions();

    static GuestProgress of(StateView state, String name) {
        return FieldCodec.decode(
                state.get(Keys.head(name)).orElseThrow(() -> GuestDefinition.missing(name)), GuestProgress::read);
    }

    /** Returns whether enough batches have passed since the last snapshot. A restored backup may restart the count. */
    boolean maySnapshot(long seq) {
        return seq < snapshotSeq || seq - snapshotSeq >= snapshotBatches;
    }

    void extend(Bytes event) {
        historyDigest = Digest.ofBoth(historyDigest.toBytes(), event);
    }

    Bytes encode() {
        return FieldCodec.encode(out -> {
            out.u32(MACHINE_VERSION);
            out.digest(historyDigest);
            out.u32(logEntries);
            List.of(logBytes, logInstructions, snapshotSeq, snapshotBatches, startedMillis)
                    .forEach(out::i64);
            out.bool(stopping);
            FieldCodec.putText(out, lastExit);
            List.of(starts, steps, instructions, snapshots).forEach(out::i64);
            sessions.put(out);
        });
    }

    private static GuestProgress read(WireReader in) {
        int version = FieldCodec.number(in, "version");
        if (version != MACHINE_VERSION) {
            throw new IllegalStateException("The guest was started on machine version " + version
                    + ", which this build does not contain. Remove the guest with --force and start it again");
        }
        GuestProgress head = new GuestProgress();
        head.historyDigest = in.digest("chain");
        head.logEntries = FieldCodec.number(in, "entries");
        head.logBytes = in.i64("log");
        head.logInstructions = in.i64("log");
        head.snapshotSeq = in.i64("snapshot");
        head.snapshotBatches = in.i64("snapshot");
        head.startedMillis = in.i64("started");
        head.stopping = in.bool("stopping");
        head.lastExit = FieldCodec.text(in, "exit");
        head.starts = in.i64("starts");
        head.steps = in.i64("steps");
        head.instructions = in.i64("instructions");
        head.snapshots = in.i64("snapshots");
        head.sessions.read(in);
        return head;
    }
}
