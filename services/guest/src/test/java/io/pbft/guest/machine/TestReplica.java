package io.pbft.guest.machine;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.guest.image.RootFileSystem;
import io.pbft.guest.linux.TestGuests;
import io.pbft.guest.wire.FieldCodec;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.guest.wire.GuestStatus;
import io.pbft.guest.wire.LaunchSpec;
import io.pbft.guest.wire.SocketInput;
import io.pbft.guest.wire.SocketOutput;
import io.pbft.guest.wire.StepResult;
import io.pbft.protocol.Rights;
import io.pbft.replica.Operation;
import io.pbft.replica.driver.OperationView;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/** A guest service and its state, without a cluster. By default, each request is a batch of its own. */
final class TestReplica implements GuestListener {
    /** Causes a snapshot every few steps. */
    static final SnapshotPolicy EAGER = new SnapshotPolicy(64 << 10, 300_000, 4 << 10, 8, 64 << 10);

    static final long MEMORY_BYTES = 8 << 20;

    final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
    final List<Bytes> eventKeys = new ArrayList<>();
    final List<String> notes = new ArrayList<>();
    GuestMachine machine;
    long seq;
    long timeMillis = 1_700_000_000_000L;
    int client;
    Rights rights = Rights.ALL;
    boolean sameBatch;
    long snapshotBytes;
    long snapshots;

    private final SnapshotPolicy policy;

    TestReplica(SnapshotPolicy policy) {
        this.policy = policy;
        dropCache(Long.MAX_VALUE);
    }

    void dropCache(long cacheBytes) {
        machine = new GuestMachine(policy, cacheBytes, this);
    }

    @Override
    public void snapshotTaken(String guest, long bytes) {
        snapshotBytes += bytes;
        snapshots++;
    }

    @Override
    public void reloaded(String guest, int steps) {
        notes.add(steps == 0 ? "reloaded" : "replayed");
    }

    @Override
    public void replayDiverged(String guest, long step) {
        notes.add("differed");
    }

    @Override
    public void pageReloaded(String guest) {
        notes.add("reloaded");
    }

    @Override
    public void emulatorFailed(String guest, RuntimeException cause) {
        notes.add("failed");
    }

    Operation operation(Bytes payload) {
        seq += sameBatch ? 0 : 1;
        return new Operation(
                payload, client, seq, timeMillis, Digest.of(FieldCodec.encode(out -> out.i64(seq))), rights);
    }

    /** Runs {@code work} as a replica runs an operation. Its writes are undone if it throws, or unless {@code keep}. */
    <T> T transact(boolean keep, Function<State, T> work) {
        OperationView view = new OperationView(store, true, new OperationView.EventBudget());
        boolean kept = false;
        try {
            T result = work.apply(view);
            kept = keep;
            return result;
        } finally {
            view.end(kept);
            if (kept) {
                view.events().forEach(event -> eventKeys.add(event.key()));
            }
        }
    }

    Bytes apply(Operation operation, boolean keep) {
        return transact(keep, state -> OperationView.requireResultWithinLimit(machine.apply(operation, state)));
    }

    Bytes call(GuestRequest request) {
        return apply(operation(request.encode()), true);
    }

    static List<GuestRequest> startRequests(String name, byte[] executable, long memoryBytes) {
        List<Bytes> chunks = new RootFileSystem()
                .addFile(TestGuests.PATH, 0755, Bytes.wrap(executable))
                .pack();
        Digest image = Digest.of(executable);
        List<GuestRequest> requests = new ArrayList<>(List.of(new GuestRequest.AnnounceImage(image, chunks.size())));
        for (int i = 0; i < chunks.size(); i++) {
            requests.add(new GuestRequest.UploadChunk(image, i, chunks.get(i)));
        }
        requests.add(
                new GuestRequest.Start(name, new LaunchSpec(image, List.of(TestGuests.PATH), List.of(), memoryBytes)));
        requests.add(GuestRequest.Step.idle(name));
        return requests;
    }

    void start(String name, byte[] executable) {
        startRequests(name, executable, MEMORY_BYTES).forEach(this::call);
    }

    StepResult step(String name, long session, long number, SocketInput... inputs) {
        return StepResult.decode(call(new GuestRequest.Step(name, session, number, List.of(inputs), List.of(), false)));
    }

    StepResult idle(String name) {
        return step(name, 0, 0);
    }

    /** Opens session 1 and its connection 0 to a counter server. The next step has the number 2. */
    void connect(String name) {
        step(name, 1, 0);
        step(name, 1, 1, new SocketInput(0, TestGuests.PORT, Bytes.EMPTY, SocketInput.End.NONE));
    }

    /** Increments the counter through the connection that {@link #connect} has opened. */
    long increment(String name, long number) {
        SocketOutput output = step(name, 1, number, oneByte()).outputs().get(0);
        return Long.reverseBytes(output.data().getLong(0));
    }

    static SocketInput oneByte() {
        return new SocketInput(0, 0, Bytes.utf8("+"), SocketInput.End.NONE);
    }

    GuestStatus status(String name) {
        return GuestStatus.decode(call(new GuestRequest.Status(name)));
    }

    List<StateView.Entry> entries() {
        return store.state().scan(Bytes.EMPTY, Bytes.EMPTY, Integer.MAX_VALUE);
    }

    /** Replaces the state behind the machine's back, as a state transfer does. */
    void install(List<StateView.Entry> entries) {
        transact(true, state -> {
            entries().forEach(entry -> state.delete(entry.key()));
            entries.forEach(entry -> state.put(entry.key(), entry.value()));
            return true;
        });
    }

    Digest root() {
        store.takeCheckpoint(store.durableSeq() + 1, Map.of(), durable -> {});
        return store.durableRoot();
    }
}
