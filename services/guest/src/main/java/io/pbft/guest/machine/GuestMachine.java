package io.pbft.guest.machine;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.guest.cpu.Memory;
import io.pbft.guest.linux.KernelVersion;
import io.pbft.guest.wire.FieldCodec;
import io.pbft.guest.wire.GuestLimits;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.guest.wire.LaunchSpec;
import io.pbft.guest.wire.SocketOutput;
import io.pbft.guest.wire.StepResult;
import io.pbft.protocol.Limits;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Runs unmodified riscv64 Linux programs as a replicated service. The state describes every guest completely after each
 * operation. The running guests in this object are a cache that never affects a result; see {@link CachedGuest}.
 */
public final class GuestMachine implements StateMachine {
    private static final LaunchSpec DEFAULT_LAUNCH =
            new LaunchSpec(Digest.ZERO, List.of(), List.of(), GuestLimits.MEMORY_BYTES_DEFAULT);

    /**
     * The result of an operation that does not run because its real result might not fit. The client receives {@code
     * RESULTS_FULL} either way, but a rollback after running would erase the charge and make the guest reload.
     */
    private static final Bytes OVERSIZED_RESULT = Bytes.wrap(new byte[Limits.RESULT_BYTES_MAX]);

    private static final long REQUEST_CHARGE = 50_000;
    private static final long COLLECTION_CHARGE = 500_000;

    private final SnapshotPolicy policy;
    private final long cacheBytes;
    private final GuestListener listener;
    private final Map<String, CachedGuest> cachedGuests;
    private final KernelVersion kernelVersion;

    /** @param cacheBytes the heap that unchanged pages of all guests may occupy; replicas may use different values */
    public GuestMachine(long cacheBytes, GuestListener listener) {
        this(SnapshotPolicy.DEFAULT, cacheBytes, listener);
    }

    GuestMachine(SnapshotPolicy policy, long cacheBytes, GuestListener listener) {
        this(policy, cacheBytes, listener, new TreeMap<>(), KernelVersion.LATEST);
    }

    private GuestMachine(
            SnapshotPolicy policy,
            long cacheBytes,
            GuestListener listener,
            Map<String, CachedGuest> cachedGuests,
            KernelVersion kernelVersion) {
        this.cachedGuests = cachedGuests;
        this.kernelVersion = kernelVersion;
        this.policy = policy;
        this.cacheBytes = cacheBytes;
        this.listener = listener;
    }

    /**
     * Returns the version of the service that starts programs on the given kernel. It shares the running guests with this
     * machine, so an activation neither reloads them nor leaves a second copy on the heap.
     */
    public GuestMachine withKernel(KernelVersion kernel) {
        return new GuestMachine(policy, cacheBytes, listener, cachedGuests, kernel);
    }

    @Override
    public boolean checksPermissions() {
        return true;
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        Permissions.requireUser(operation);
        GuestRequest request = GuestRequest.decode(operation.payloadView());
        try {
            if (request instanceof GuestRequest.AnnounceImage || request instanceof GuestRequest.UploadChunk) {
                return execute(request, operation, state);
            }
            // A guest's reads and deletes also extend its log, so the size limit must not stop a running guest. Its
            // memory bounds its growth, and that memory must fit when it starts. The outer call lifts the bound on
            // exempt writes, which would apply if the payer sent the request.
            SizeLimit limit = state.sizeLimit();
            int payer = payerOf(request, operation, state);
            return limit.chargeTo(
                    SizeLimit.NO_CLIENT, () -> limit.chargeTo(payer, () -> execute(request, operation, state)));
        } finally {
            detachState();
        }
    }

    /** Returns the client whose quota a request uses. A guest's owner pays for its log and snapshots, not its users. */
    private static int payerOf(GuestRequest request, Operation operation, State state) {
        if (request instanceof GuestRequest.Step step && state.sizeLimit() != SizeLimit.NONE) {
            return state.get(Keys.definition(step.name()))
                    .map(definition -> GuestDefinition.decode(definition).owner())
                    .orElse(operation.client());
        }
        return operation.client();
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        throw new IllegalArgumentException("All requests of the guest service must be ordered");
    }

    private Bytes execute(GuestRequest request, Operation operation, State state) {
        return switch (request) {
            case GuestRequest.Step step -> step(step, operation, state);
            case GuestRequest.Inspection inspection -> inspect(inspection, operation, state);
            case GuestRequest.Management management -> manage(management, operation, state);
        };
    }

    private Bytes manage(GuestRequest.Management request, Operation operation, State state) {
        Permissions.requireCreator(operation);
        Images images = new Images(state, operation.client());
        return switch (request) {
            case GuestRequest.AnnounceImage announce -> {
                chargeOrReject(operation, state, BatchBudget.UPLOAD_ACCOUNT, "uploading images");
                yield encodeFlag(images.announceUpload(announce, operation.timeMillis()));
            }
            case GuestRequest.UploadChunk upload -> {
                images.upload(upload);
                yield Bytes.EMPTY;
            }
            case GuestRequest.Start start ->
                launchIfAllowed(operation, state, () -> start(start, operation, state, images));
            case GuestRequest.Stop(String name) -> {
                Permissions.requireOwnerOrOperator(operation, GuestDefinition.of(state, name), name);
                supervisor(name, operation, state).stop();
                yield Bytes.EMPTY;
            }
            case GuestRequest.Restart restart -> {
                GuestDefinition old = requireOwnedGuest(restart.name(), operation, state);
                yield launchIfAllowed(operation, state, () -> restart(restart, old, operation, state, images));
            }
            case GuestRequest.Remove(String name) -> {
                remove(name, operation, state);
                yield Bytes.EMPTY;
            }
            case GuestRequest.CollectGarbage _ -> encodeFlag(collectGarbage(operation, state, images));
        };
    }

    private Bytes step(GuestRequest.Step step, Operation operation, State state) {
        int space = operation.resultBytesMax()
                - StepResult.HEADER_BYTES
                - step.inputs().size() * SocketOutput.HEADER_BYTES;
        if (space <= SocketOutput.HEADER_BYTES) {
            return OVERSIZED_RESULT;
        }
        return supervisor(step.name(), operation, state)
                .step(step, Math.min(space, GuestLimits.STEP_BYTES_MAX))
                .encode();
    }

    private static Bytes encodeFlag(boolean flag) {
        return FieldCodec.encode(out -> out.bool(flag));
    }

    private static boolean collectGarbage(Operation operation, State state, Images images) {
        BatchBudget budget = new BatchBudget(state, operation.seq(), BatchBudget.COLLECTION_ACCOUNT);
        if (budget.availableInstructions() == 0) {
            return true;
        }
        budget.charge(COLLECTION_CHARGE);
        images.expire(operation.timeMillis());
        return KeySpaces.collectGarbage(state);
    }

    private static void chargeOrReject(Operation operation, State state, String account, String activity) {
        BatchBudget budget = new BatchBudget(state, operation.seq(), account);
        if (budget.availableInstructions() == 0) {
            throw new IllegalStateException("Too many clients are " + activity + " at the same time. Try again");
        }
        budget.charge(REQUEST_CHARGE);
    }

    private Bytes inspect(GuestRequest.Inspection request, Operation operation, State state) {
        if (operation.resultBytesMax() < OVERSIZED_RESULT.size()) {
            return OVERSIZED_RESULT;
        }
        chargeOrReject(operation, state, BatchBudget.INSPECTION_ACCOUNT, "inspecting guests");
        return switch (request) {
            case GuestRequest.ListGuests _ ->
                FieldCodec.encode(out -> FieldCodec.putStrings(out, GuestDefinition.names(state)));
            case GuestRequest.Status(String name) ->
                supervisor(name, operation, state).status().encode();
            case GuestRequest.ReadLog(String name) -> {
                requireOwnedGuest(name, operation, state);
                yield Bytes.wrap(supervisor(name, operation, state).guest().log());
            }
            case GuestRequest.ReadFile(String name, String path, long position) -> {
                requireOwnedGuest(name, operation, state);
                byte[] content =
                        supervisor(name, operation, state).guest().readFile(path, position, GuestLimits.STEP_BYTES_MAX);
                yield FieldCodec.encode(out -> {
                    out.bool(content != null);
                    out.bytes(content == null ? Bytes.EMPTY : Bytes.wrap(content));
                });
            }
        };
    }

    /** Runs a start or restart if its snapshot is allowed, and returns whether it did. */
    private Bytes launchIfAllowed(Operation operation, State state, Runnable action) {
        boolean open = new HeapQuota(state, operation.seq(), policy).allowsLaunch();
        if (open) {
            action.run();
        }
        return encodeFlag(open);
    }

    private void restart(
            GuestRequest.Restart restart, GuestDefinition old, Operation operation, State state, Images images) {
        GuestDefinition changed =
                newDefinition(operation, old.keySpaceId(), restart.changes().withDefaults(old.launch()), images);
        state.sizeLimit().require(changed.launch().memoryBytes() - old.launch().memoryBytes());
        supervisor(restart.name(), operation, state).start(changed);
        images.deleteIfUnused(old.launch().image());
    }

    private void start(GuestRequest.Start start, Operation operation, State state, Images images) {
        List<String> names = GuestDefinition.names(state);
        if (names.contains(start.name())) {
            throw new IllegalStateException("A guest named " + start.name() + " already exists. Restart or remove it");
        }
        if (names.size() >= GuestLimits.GUESTS_MAX) {
            throw new IllegalStateException(
                    "The cluster already runs " + GuestLimits.GUESTS_MAX + " guests. Remove one of them first");
        }
        if (start.launch().argv().isEmpty()) {
            throw new IllegalArgumentException("A guest needs a program to run");
        }
        GuestDefinition definition = newDefinition(
                operation, KeySpaces.allocate(state), start.launch().withDefaults(DEFAULT_LAUNCH), images);
        state.sizeLimit().require(definition.launch().memoryBytes());
        supervisor(start.name(), new GuestProgress(), operation, state).start(definition);
    }

    private static GuestDefinition newDefinition(Operation operation, long space, LaunchSpec launch, Images images) {
        Images.StoredImage image = images.requireComplete(launch.image());
        return new GuestDefinition(operation.client(), space, image.keySpaceId(), image.chunkCount(), launch);
    }

    /** Works without loading the guest, so that it can always be removed. */
    private void remove(String name, Operation operation, State state) {
        GuestDefinition definition = GuestDefinition.of(state, name);
        Permissions.requireOwnerOrOperator(operation, definition, name);
        state.delete(Keys.definition(name));
        state.delete(Keys.guestProgress(name));
        KeySpaces.discard(state, definition.keySpaceId());
        new Images(state, definition.owner()).deleteIfUnused(definition.launch().image());
        new HeapQuota(state, operation.seq(), policy).recordDirty(name, 0);
        cachedGuests.remove(name);
    }

    private static GuestDefinition requireOwnedGuest(String name, Operation operation, State state) {
        GuestDefinition definition = GuestDefinition.of(state, name);
        Permissions.requireOwner(operation, definition, name);
        return definition;
    }

    private Supervisor supervisor(String name, Operation operation, State state) {
        return supervisor(name, GuestProgress.of(state, name), operation, state);
    }

    private Supervisor supervisor(String name, GuestProgress head, Operation operation, State state) {
        if (!cachedGuests.containsKey(name)) {
            // A state transfer or a rollback can remove a guest without an operation.
            cachedGuests.keySet().retainAll(GuestDefinition.names(state));
        }
        CachedGuest cache = cachedGuests.computeIfAbsent(name, absent -> new CachedGuest(name, listener));
        cache.attachState(state, cacheBytes / cachedGuests.size());
        return new Supervisor(name, head, cache, operation, state, policy, kernelVersion, listener);
    }

    /** Passes a guest's cached memory to {@code fault}, which may corrupt it. Only for testing, between operations. */
    public void injectFault(String name, Operation operation, State state, Consumer<Memory> fault) {
        try {
            fault.accept(supervisor(name, operation, state).guest().memory());
        } finally {
            detachState();
        }
    }

    private void detachState() {
        for (CachedGuest cache : cachedGuests.values()) {
            cache.attachState(null, cacheBytes / cachedGuests.size());
        }
    }
}
