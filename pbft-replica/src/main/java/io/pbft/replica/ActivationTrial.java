package io.pbft.replica;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.GrantedClients;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.JarChange;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.core.execution.Execution;
import io.pbft.replica.core.replicated.Registry;
import io.pbft.replica.core.replicated.SystemEntry;
import io.pbft.replica.limits.WorkMeter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * Internal. Runs activations, operations and queries on a stored state with the same code as a replica, as if the
 * activations had been approved. It takes no checkpoint, so its writes end with the open store. Not thread-safe.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class ActivationTrial {
    private static final int CLIENTS_MIN = 3;
    private static final long OPERATION_INTERVAL_MILLIS = 1_000;

    private final StateStore store;
    private final ActiveSettings settings;
    private final OperationRunner runner;
    private final Ownership ownership;
    private long seq;
    private long timeMillis;
    private @Nullable Exception failure;

    /** The result of a call, and the exception that caused it if the call failed. */
    public record Call(Input.Result result, Optional<Exception> failure, Duration duration, WorkMeter.Usage usage) {}

    /** @param era the configuration under which the store's checkpoint was certified */
    public ActivationTrial(ClusterConfig era, StateStore store, StateMachine machine) {
        this(era.clusterId(), era.era().genesisJars(), store, machine, () -> storedOwnership(era, store));
    }

    /** Creates a trial without a configuration, in which client {@code i} belongs to organization {@code i}. */
    public ActivationTrial(
            Digest clusterId,
            List<JarVersion> genesisJars,
            List<String> organizations,
            StateStore store,
            StateMachine machine) {
        this(
                clusterId,
                genesisJars,
                store,
                machine,
                () -> new Ownership(
                        organizations,
                        IntStream.range(0, organizations.size())
                                .boxed()
                                .collect(Collectors.toMap(id -> id, organizations::get))));
    }

    private ActivationTrial(
            Digest clusterId,
            List<JarVersion> genesisJars,
            StateStore store,
            StateMachine machine,
            Supplier<Ownership> owners) {
        SystemEntry.requireKnown(store.systemEntries());
        this.store = store;
        this.settings = new ActiveSettings(store, clusterId, genesisJars);
        this.runner = new OperationRunner(machine, store, settings, failed -> {
            if (failed.kind() != OperationFailure.Kind.TIMER) {
                failure = failed.cause();
            }
        });
        Ownership agreed = owners.get();
        // Queries come from client 0, which must have an organization even if it was revoked.
        this.ownership = new Ownership(
                agreed.organizations(),
                agreed.owners(),
                agreed.organizations().stream().findFirst(),
                GrantedClients.NONE);
        this.seq = store.durableSeq();
        this.timeMillis = Execution.agreedTimeMillis(store.systemEntries());
        runner.useActiveJars();
    }

    private static Ownership storedOwnership(ClusterConfig era, StateStore store) {
        if (!era.administrators().exist()) {
            return Ownership.NONE;
        }
        Registry registry = new Registry(new Config(
                era.replicas().get(0).id(),
                era.quorum(),
                era.clients().size(),
                era.parameters(),
                List.of(ExecutionParameters.of(0, 0, era.parameters())),
                GenesisRegistry.of(era),
                era.era(),
                List.of()));
        registry.load(store.systemEntries());
        return registry.ownership();
    }

    public Optional<JarVersion> activeJar(String service) {
        return JarVersion.find(settings.jars(), service);
    }

    public ClusterSettings settings() {
        return settings.get();
    }

    public List<String> organizations() {
        return ownership.organizations();
    }

    /** Returns the limits of the service's active jar. */
    public Optional<WorkLimits> limits(String service) {
        return Optional.ofNullable(settings.rules().get(service)).map(JarRules::limits);
    }

    public Call activate(JarVersion jar, Optional<WorkLimits> limits) {
        Digest replaced = activeJar(jar.service()).map(JarVersion::digest).orElse(Digest.ZERO);
        JarChange change = new JarChange(new Action.ChangeJar(jar, replaced, limits), timeMillis);
        return activate(new AdminOperation.ChangeJar(new JarChange.Approved(change, List.of())));
    }

    /** Activates a version in a {@link Releases}. */
    public Call activate(String service, int from, int to) {
        ServiceChange change = new ServiceChange(service, from, to, timeMillis);
        return activate(new AdminOperation.ActivateService(new ServiceChange.Approved(change, List.of())));
    }

    private Call activate(AdminOperation operation) {
        Effect.Execute batch = new Effect.Execute(
                seq + 1,
                timeMillis,
                Digest.ZERO,
                List.of(new Effect.OperationCall(Administrators.FIRST_ID, operation.encode())),
                ResultBudget.UNBOUNDED);
        try {
            return call(() -> runner.run(batch).get(0));
        } catch (OutOfMemoryError e) {
            store.undoToMark(); // frees the memory that the caller needs to report the error
            throw e;
        }
    }

    /** Reports the writes of each later call that succeeds. */
    public void trackWrites(Consumer<List<StateWrite>> listener) {
        runner.trackWrites((position, writes) -> {
            if (position >= 0) {
                listener.accept(writes);
            }
        });
    }

    /** Executes an operation in its own batch. The clients alternate, and have all permissions. */
    public Call apply(Bytes operation) {
        seq++;
        timeMillis += OPERATION_INTERVAL_MILLIS;
        int client = (int) (seq % Math.max(CLIENTS_MIN, organizations().size()));
        Digest seed = Digest.of(Bytes.utf8(Long.toString(seq)));
        Effect.Execute batch = new Effect.Execute(
                seq,
                timeMillis,
                seed,
                List.of(new Effect.OperationCall(client, operation)),
                ResultBudget.UNBOUNDED,
                Set.of(),
                ownership,
                seed);
        return call(() -> runner.run(batch).get(0));
    }

    public Call query(Bytes query) {
        return call(() -> runner.query(new Effect.RunQuery(0, 0, seq, timeMillis, true, query, Rights.ALL, ownership)));
    }

    private Call call(Supplier<Input.Result> work) {
        failure = null;
        long start = System.nanoTime();
        List<Input.Result> result = new ArrayList<>();
        WorkMeter.Usage usage = WorkMeter.measure(() -> result.add(work.get()));
        return new Call(
                result.get(0), Optional.ofNullable(failure), Duration.ofNanos(System.nanoTime() - start), usage);
    }
}
