package io.pbft.testing;

import io.pbft.checkpoint.io.Directories;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.admin.AdminClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.Corruption;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import io.pbft.simulator.BehaviourSpec;
import io.pbft.simulator.Parties;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * An in-process cluster for tests. Its replicas use real disks, keys and connections, on free ports and in a temporary
 * directory that is deleted when the cluster is closed.
 *
 * <pre>{@code
 * try (TestCluster cluster = TestCluster.start(Ledger::new)) {
 *     cluster.client().call(operation);
 *     cluster.stop(0);                    // stops the primary; the client fails over automatically
 * }
 * }</pre>
 *
 * <p>In JUnit tests, {@link ClusterExtension} manages the lifecycle. For thousands of runs with injected faults in
 * virtual time, use {@link io.pbft.simulator.junit.SimulatedCluster}.
 *
 * <p>This class is not thread-safe, but its clients are.
 */
public final class TestCluster implements AutoCloseable {
    private static final int DEFAULT_REPLICA_COUNT = 4;

    /**
     * The code that the replicas run.
     *
     * @param machines creates the state machine of a replica that holds the jars in a store
     * @param firstJars the pinned jars that are active when the cluster has started
     */
    private record Code(Function<JarStore, StateMachine> machines, List<PinnedJar> firstJars) {}

    /** The settings of a test cluster. Instances are immutable; the {@code with} methods return modified copies. */
    public static final class Plan {
        private final Code code;
        private final int replicas;
        private final int clients;
        private final ProtocolParameters parameters;
        private final Map<Integer, String> byzantineBehaviours;
        private final Parties parties;

        private Plan(
                Code code,
                int replicas,
                int clients,
                ProtocolParameters parameters,
                Map<Integer, String> byzantineBehaviours,
                Parties parties) {
            this.code = code;
            this.replicas = replicas;
            this.clients = clients;
            this.parameters = parameters;
            this.byzantineBehaviours = byzantineBehaviours;
            this.parties = parties;
        }

        /** Sets the number of replicas. The default is 4. */
        public Plan withReplicas(int count) {
            return new Plan(code, count, clients, parameters, byzantineBehaviours, parties);
        }

        /** Sets the number of client identities. The default is 1. */
        public Plan withClients(int count) {
            return new Plan(code, replicas, count, parameters, byzantineBehaviours, parties);
        }

        public Plan withParameters(ProtocolParameters other) {
            return new Plan(code, replicas, clients, other, byzantineBehaviours, parties);
        }

        /**
         * Makes a replica Byzantine.
         *
         * @param behaviours the behaviors in the syntax of {@code pbft replica --byzantine}, for example {@code
         *     lie-reply} or {@code equivocate+mute}
         * @throws IllegalArgumentException if a behavior is unknown
         */
        public Plan withLiar(int replica, String behaviours) {
            BehaviourSpec.parseReplicaBehaviours("withLiar", behaviours);
            Map<Integer, String> more = new TreeMap<>(byzantineBehaviours);
            more.put(replica, behaviours);
            return new Plan(code, replicas, clients, parameters, more, parties);
        }

        /**
         * Founds the cluster with a charter of these organizations instead of an administrator. Each has at least one
         * client: client {@code j} belongs to {@code names[j % names.length]}.
         *
         * @throws IllegalArgumentException if a name is invalid or repeated
         */
        public Plan withOrganizations(String... names) {
            Parties changed = parties.withOrganizations(List.of(names));
            return new Plan(code, replicas, clients, parameters, byzantineBehaviours, changed);
        }

        /** Restricts a client. The cluster has enough clients to include this ID. */
        public Plan withRights(int client, Rights rights) {
            Parties changed = parties.withRights(client, rights);
            return new Plan(code, replicas, clients, parameters, byzantineBehaviours, changed);
        }

        /** Starts the cluster. All replicas are serving when this method returns. */
        public TestCluster start() {
            return new TestCluster(this);
        }
    }

    private final Plan plan;
    private final Path directory;
    private final ClusterConfig config;

    /** Null unless the cluster has a charter. */
    private final @Nullable TestGovernance governance;

    private final List<FaultInjector> faultInjectors = new ArrayList<>();
    private final List<@Nullable ReplicaServer> servers = new ArrayList<>();
    private final List<JarStore> jarStores = new ArrayList<>();
    private final Map<Integer, PbftClient> clients = new TreeMap<>();
    private final Map<Integer, StateMachine> stateMachines = new TreeMap<>();

    private TestCluster(Plan plan) {
        this.plan = plan;
        try {
            directory = Files.createTempDirectory("pbft-test-");
            config = NewCluster.local(plan.replicas)
                    .withClients(Math.max(plan.clients, plan.parties.clientsMin()))
                    .withParameters(plan.parameters)
                    .in(directory);
            governance = plan.parties.hasCharter()
                    ? new TestGovernance(
                            directory,
                            config,
                            plan.parties.organizations(),
                            plan.code.firstJars().stream()
                                    .map(PinnedJar::version)
                                    .toList())
                    : null;
            for (int id = 0; id < plan.replicas; id++) {
                faultInjectors.add(new FaultInjector());
                servers.add(null);
                jarStores.add(JarStore.of());
                plan.code.firstJars().forEach(jarStores.get(id)::add);
                restart(id);
            }
            registerClients();
            if (governance == null) {
                plan.code.firstJars().forEach(this::activate);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (RuntimeException e) {
            close();
            throw e;
        }
    }

    private void registerClients() {
        if (governance != null) {
            governance.registerClients(config.clients(), plan.parties);
        } else if (!plan.parties.restrictions().isEmpty()) {
            try (AdminClient admin = AdminClient.fromDirectory(directory)) {
                plan.parties.restrictions().forEach(admin::setRights);
            }
        }
    }

    /**
     * Returns the default settings for a cluster.
     *
     * @param machines creates a state machine each time a replica starts
     */
    public static Plan of(Supplier<? extends StateMachine> machines) {
        return planFor(new Code(store -> machines.get(), List.of()));
    }

    /**
     * Returns the default settings for a cluster that starts with these pinned jars, one for each service, alongside the
     * key-value service. To upgrade one, {@link #install} and {@link #activate(PinnedJar) activate} its next version.
     */
    public static Plan ofJars(PinnedJar... jars) {
        return planFor(new Code(store -> Services.of(new KvStateMachine()).withJars(store), List.of(jars)));
    }

    private static Plan planFor(Code code) {
        return new Plan(code, DEFAULT_REPLICA_COUNT, 1, ProtocolParameters.NEW_CLUSTER, Map.of(), Parties.NONE);
    }

    /** Starts four replicas of a service. */
    public static TestCluster start(Supplier<? extends StateMachine> machines) {
        return of(machines).start();
    }

    /** Returns client 0, which is closed with the cluster. */
    public PbftClient client() {
        return client(0);
    }

    /** Returns the shared client with this ID, which is closed with the cluster. */
    public PbftClient client(int id) {
        return clients.computeIfAbsent(id, missing -> PbftClient.connect(clientConfig(id)));
    }

    /** Returns the configuration for a client that the test creates and closes itself. */
    public ClientConfig clientConfig(int id) {
        return ClientConfig.fromDirectory(directory, id);
    }

    public ClusterConfig config() {
        return governance == null ? config : governance.config();
    }

    /** Admits an organization without replicas or clients, and waits for the next era. The cluster must have a charter. */
    public void admit(String organization) {
        governance().admit(organization);
    }

    /** Registers a client of an organization, and returns the ID for {@link #client(int)}. The cluster must have a charter. */
    public int addClient(String organization, Rights rights) {
        return governance().addClient(organization, rights);
    }

    /**
     * Lets the organizations approve a proposal, such as a revocation or an expulsion, and waits until it has taken effect.
     *
     * @throws IllegalStateException if the cluster has no charter
     * @throws io.pbft.client.admin.AdminException if the replicas reject the proposal
     */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public void enact(Action... actions) {
        governance().enact(List.of(actions));
    }

    private TestGovernance governance() {
        if (governance == null) {
            throw new IllegalStateException("This cluster has no charter. Start it with withOrganizations(...)");
        }
        return governance;
    }

    /** Returns the cluster directory, which has the layout that {@code pbft init} creates. */
    public Path directory() {
        return directory;
    }

    /**
     * Returns a running replica.
     *
     * @throws IllegalStateException if the replica is stopped
     */
    public ReplicaServer replica(int id) {
        ReplicaServer server = servers.get(id);
        if (server == null) {
            throw new IllegalStateException("replica " + id + " is stopped");
        }
        return server;
    }

    /** Stops a replica, if it is running, and retains its data. */
    public void stop(int id) {
        ReplicaServer server = servers.get(id);
        if (server != null) {
            faultInjectors.get(id).resume();
            server.close();
            servers.set(id, null);
        }
    }

    /** Starts a replica from its stored data. A running replica is stopped first. */
    public void restart(int id) {
        stop(id);
        Corruption corruption = faultInjectors.get(id);
        String lies = plan.byzantineBehaviours.get(id);
        if (lies != null) {
            // A crash is simulated by pausing the replica, because the test's process must continue.
            FaultInjector wire = faultInjectors.get(id);
            Corruption liar = Lies.of(lies, id, wire::pause);
            corruption = (core, sealer, honest) -> liar.corrupt(core, sealer, wire.corrupt(core, sealer, honest));
        }
        ServerOptions options = ServerOptions.DEFAULT.withScrub(Duration.ZERO).withCorruption(corruption);
        StateMachine machine = plan.code.machines().apply(jarStores.get(id));
        stateMachines.put(id, machine);
        servers.set(id, ReplicaServer.fromDirectory(directory, id, machine, options));
    }

    /**
     * Activates a version of a service, as {@code pbft upgrade activate --service} does, and waits for its migrations.
     *
     * @param service the name that was passed to {@link io.pbft.replica.Releases#of}
     * @throws IllegalStateException if the state machine of a replica lacks the service or the version
     * @throws io.pbft.client.OperationFailedException if a migration throws, or this or a later version is already
     *     active. Under a charter, the exception is an {@link io.pbft.client.admin.AdminException}
     */
    public void activate(String service, int version) {
        stateMachines.forEach((id, machine) -> {
            List<Integer> installed = VersionedService.find(machine, service).versions();
            if (!installed.contains(version)) {
                throw new IllegalStateException("Cannot activate version " + version + " of \"" + service
                        + "\", because replica " + id + " has only versions " + installed);
            }
        });
        if (governance != null) {
            governance.activate(admin -> admin.activation(service, version));
            return;
        }
        Bytes key = KeyFiles.readPrivate(directory.resolve("admin-0").resolve("key.pem"));
        Signer signer = new Ed25519().signer(key);
        try (PbftClient admin = PbftClient.connect(ClientConfig.of(config, Administrators.FIRST_ID, key))) {
            int active = submitServiceChange(admin, signer, ServiceChange.activeVersionQuery(service, Long.MAX_VALUE));
            submitServiceChange(admin, signer, new ServiceChange(service, active, version, Long.MAX_VALUE));
        }
    }

    /**
     * Gives a pinned jar to the listed replicas, or to all if none is listed. A replica that halted for it continues.
     *
     * @throws IllegalStateException unless the cluster was started with {@link #ofJars}
     */
    public void install(PinnedJar jar, int... replicas) {
        if (plan.code.firstJars().isEmpty()) {
            throw new IllegalStateException("This cluster runs no pinned jars. Start it with TestCluster.ofJars(...)");
        }
        (replicas.length == 0 ? IntStream.range(0, plan.replicas) : IntStream.of(replicas))
                .forEach(id -> jarStores.get(id).add(jar));
    }

    /**
     * Activates a pinned jar, as {@code pbft service activate} does, and waits for its migration. It must be {@linkplain
     * #install installed} on all replicas, or under a charter on all but f.
     *
     * @throws io.pbft.client.admin.AdminException if too few replicas have the jar, or the activation fails
     */
    public void activate(PinnedJar jar) {
        if (governance != null) {
            governance.activate(admin -> admin.jarActivation(jar.version()));
            return;
        }
        try (AdminClient admin = AdminClient.fromDirectory(directory)) {
            admin.acceptingRisks().activateJar(jar.version());
        }
    }

    /** Returns the active version. */
    private int submitServiceChange(PbftClient admin, Signer signer, ServiceChange change) {
        AdminOperation operation = change.approve(config.clusterId(), List.of(signer));
        AdminResult.ChangeResult made = (AdminResult.ChangeResult)
                AdminResult.decode(admin.call(operation.encode()).result());
        if (made.verdict() != AdminResult.Verdict.DONE) {
            throw new IllegalStateException("The replicas rejected the activation: " + made.verdict());
        }
        return Math.toIntExact(made.number());
    }

    /**
     * Pauses a replica to simulate a long garbage collection or a suspended machine. Its connections stay open, but it
     * sends no protocol messages.
     */
    public void pause(int id) {
        replica(id);
        faultInjectors.get(id).pause();
    }

    /** Resumes a paused replica, which then processes the messages that arrived in the meantime. */
    public void resume(int id) {
        faultInjectors.get(id).resume();
    }

    /** Partitions the given replicas from the rest in both directions. Clients can still reach both sides. */
    public void partition(int... side) {
        Set<Integer> one = new TreeSet<>();
        for (int id : side) {
            one.add(id);
        }
        Set<Integer> other = new TreeSet<>();
        for (int id = 0; id < faultInjectors.size(); id++) {
            if (!one.contains(id)) {
                other.add(id);
            }
        }
        one.forEach(id -> faultInjectors.get(id).blockPeers(other));
        other.forEach(id -> faultInjectors.get(id).blockPeers(one));
    }

    /** Ends a partition. */
    public void heal() {
        faultInjectors.forEach(wire -> wire.blockPeers(Set.of()));
    }

    /** Closes the clients, stops the replicas and deletes the cluster directory. */
    @Override
    public void close() {
        clients.values().forEach(client -> client.close(Duration.ofSeconds(1)));
        clients.clear();
        for (int id = 0; id < servers.size(); id++) {
            stop(id);
        }
        try {
            Directories.delete(directory);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
