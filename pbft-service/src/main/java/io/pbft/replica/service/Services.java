package io.pbft.replica.service;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.limits.CallContext;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * Runs several services on one cluster: one unnamed service and any number of named ones. Each service has its own
 * isolated key space.
 *
 * <pre>{@code
 * StateMachine machine = Services.of(new KvStateMachine()).with("bank", new BankLedger());
 * }</pre>
 *
 * <p>A cluster that previously ran only the unnamed service keeps its state. All replicas must run the same services.
 * For a named service, the maximum key length is reduced by the length of its name plus two bytes.
 */
public final class Services implements StateMachine {
    private final StateMachine unnamed;
    private final Map<Bytes, StateMachine> named;
    private final boolean unnamedIsVersioned;
    private final JarHost.@Nullable ActiveJars pinned;

    private Services(StateMachine unnamed, Map<Bytes, StateMachine> named, JarHost.@Nullable ActiveJars pinned) {
        this.pinned = pinned;
        this.unnamed = unnamed;
        this.named = named;
        this.unnamedIsVersioned = !unnamed.versionedServices().isEmpty();
    }

    /** Creates a set of services in which {@code unnamed} receives every operation that has no service prefix. */
    public static Services of(StateMachine unnamed) {
        return new Services(unnamed, new TreeMap<>(), null);
    }

    /**
     * Returns a copy with a named service added.
     *
     * @param name the service name, as for {@link Service#named}
     * @throws IllegalArgumentException if the name is invalid or already in use
     */
    public Services with(String name, StateMachine machine) {
        Map<Bytes, StateMachine> more = new TreeMap<>(named);
        if (more.put(Service.prefix(name), machine) != null) {
            throw new IllegalArgumentException("there are two services named " + name);
        }
        return new Services(unnamed, more, pinned);
    }

    /**
     * Returns a copy that also runs the pinned jars that the cluster activates. Such a jar replaces a service of the same name
     * from {@link #with}. Call this method once for each replica, and do not put the result inside a {@link
     * io.pbft.replica.Releases} or a named service. Any other wrapper must be a {@link Layer}.
     *
     * <p>From feature level 4 on, the result also executes a {@link Bundle} whose operations are all for pinned jars.
     */
    public Services withJars(JarStore store) {
        return new Services(unnamed, named, JarHost.get().newActiveJars(store));
    }

    /** Internal. Returns the services below the layers of a state machine. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static Optional<Services> find(StateMachine machine) {
        if (machine instanceof Layer layer) {
            return find(layer.inner());
        }
        return machine instanceof Services services ? Optional.of(services) : Optional.empty();
    }

    /** Internal. Returns the service that receives the operations without a prefix. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public StateMachine unnamed() {
        return unnamed;
    }

    /** Internal. Returns the services other than pinned jars, with "" for the unnamed one. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public List<String> classPathServiceNames() {
        Stream<String> names = named.keySet().stream().map(Services::nameOf);
        return Stream.concat(Stream.of(""), names).toList();
    }

    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Optional<JarHost.ActiveJars> activeJars() {
        return Optional.ofNullable(pinned);
    }

    /**
     * Adapts the migration of one service for a {@link io.pbft.replica.Releases} that wraps all services. Such a {@code
     * Releases} passes the whole state to its migrations, where the keys of a named service carry a prefix.
     *
     * <pre>{@code
     *   Releases.of("shop", 1, Services.of(kv).with("bank", new Bank()))
     *           .with(2, Services.of(kv).with("bank", new Bank2()), Services.migration("bank", Bank2::migrate));
     * }</pre>
     *
     * @param name the name of the service, or the empty string for the unnamed service
     * @param migration sees only that service's keys, exactly as the service does
     */
    public static Consumer<State> migration(String name, Consumer<State> migration) {
        Bytes prefix = name.isEmpty() ? Bytes.EMPTY : Service.prefix(name);
        return state -> migration.accept(ServiceState.ofService(state, prefix, false));
    }

    @Override
    public boolean checksPermissions() {
        return true;
    }

    @Override
    public List<VersionedService> versionedServices() {
        List<VersionedService> all = new ArrayList<>(versionedServices(Bytes.EMPTY));
        named.keySet().forEach(prefix -> all.addAll(versionedServices(prefix)));
        return all;
    }

    private List<VersionedService> versionedServices(Bytes prefix) {
        return Objects.requireNonNullElse(named.get(prefix), unnamed).versionedServices().stream()
                .map(service -> service.within(state -> ServiceState.ofService(state, prefix, unnamedIsVersioned)))
                .toList();
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        if (operation.client() == FiredTimer.CLIENT && operation.payloadView().startsWith(ServiceState.UNNAMED_ROUTE)) {
            return machineForPrefix(Bytes.EMPTY)
                    .apply(
                            stripPrefix(ServiceState.UNNAMED_ROUTE, operation),
                            ServiceState.ofService(state, Bytes.EMPTY, unnamedIsVersioned));
        }
        if (isBundleForJars(operation.payloadView())) {
            return Bundles.runEach(operation, part -> apply(part, state));
        }
        return route(
                operation,
                (machine, own, prefix) ->
                        machine.apply(own, ServiceState.ofService(state, prefix, unnamedIsVersioned)));
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        if (isBundleForJars(operation.payloadView())) {
            return Bundles.runEach(operation, part -> query(part, state));
        }
        return route(
                operation,
                (machine, own, prefix) ->
                        machine.query(own, ServiceState.ofService(state, prefix, unnamedIsVersioned)));
    }

    private interface Call {
        Bytes run(StateMachine machine, Operation own, Bytes prefix);
    }

    /** Calls the operation's service within the client's permissions. */
    private Bytes route(Operation operation, Call call) {
        Bytes prefix = enabledServicePrefix(operation);
        StateMachine machine = machineForPrefix(prefix);
        try {
            Operation own = stripPrefix(prefix, operation);
            if (Permissions.isLimited(own)) {
                own = Permissions.withinService(nameOf(prefix), own);
            }
            return call.run(Permissions.enforce(machine, own), own, prefix);
        } catch (Denial denial) {
            throw denial.inService(nameOf(prefix));
        }
    }

    private static String nameOf(Bytes prefix) {
        return prefix.isEmpty() ? "" : prefix.view(2, prefix.size()).toUtf8();
    }

    /** A payload that is not a bundle with an operation for a named service belongs to the unnamed service. */
    private boolean isBundleForJars(Bytes payload) {
        if (!Bundle.is(payload) || pinned == null || !pinned.runsBundles()) {
            return false;
        }
        List<Bytes> prefixes;
        try {
            prefixes = Bundle.operations(payload).stream()
                    .map(Services::servicePrefix)
                    .toList();
        } catch (IllegalArgumentException malformed) {
            return false;
        }
        if (prefixes.stream().allMatch(Bytes::isEmpty)) {
            return false;
        }
        for (Bytes prefix : prefixes) {
            if (pinned.machineFor(prefix) == null) {
                // This message becomes a replicated result, so it must not change.
                throw new IllegalArgumentException("the bundle has an operation for a service that does not exist or"
                        + " has no pinned jar. Check the service's name, or send that operation separately");
            }
        }
        return true;
    }

    /** Every path to a named service ends here, so this check covers any layers around it. */
    private static Bytes enabledServicePrefix(Operation operation) {
        Bytes prefix = servicePrefix(operation.payloadView());
        operation.ownership().granted().requireService(operation.client(), prefix);
        for (BuiltInService service : operation.disabledServices()) {
            if (prefix.equals(service.prefix())) {
                throw service.disabledException();
            }
        }
        return prefix;
    }

    /** Returns the service prefix of a payload, which is empty for the unnamed service. */
    private static Bytes servicePrefix(Bytes payload) {
        if (payload.isEmpty() || payload.get(0) != Service.NAMED) {
            return Bytes.EMPTY;
        }
        int end = payload.size() < 2 ? payload.size() : Math.min(2 + payload.get(1), payload.size());
        return payload.slice(0, Math.max(end, 1));
    }

    private StateMachine machineForPrefix(Bytes prefix) {
        if (prefix.isEmpty()) {
            CallContext.current().requireAllowed(unnamed);
            return unnamed;
        }
        StateMachine fromJar = pinned == null ? null : pinned.machineFor(prefix);
        StateMachine machine = fromJar == null ? named.get(prefix) : fromJar;
        // A hidden service has the same result as on the replicas that lack it.
        if (machine == null || (fromJar == null && CallContext.current().hidesService(nameOf(prefix)))) {
            throw new IllegalArgumentException("this cluster has no service of that name");
        }
        return machine;
    }

    private static Operation stripPrefix(Bytes prefix, Operation operation) {
        Bytes payload = operation.payloadView();
        return operation.withPayload(payload.view(prefix.size(), payload.size()));
    }
}
