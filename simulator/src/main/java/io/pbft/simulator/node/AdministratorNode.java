package io.pbft.simulator.node;

import io.pbft.client.core.AgreedReply;
import io.pbft.client.core.Effect;
import io.pbft.client.core.Failure;
import io.pbft.client.core.Input;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.message.Message;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.world.DecisionKind;
import io.pbft.simulator.world.InFlightMessage;
import io.pbft.simulator.world.Mix;
import io.pbft.simulator.world.SimNetwork;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * Simulates all administrators of a cluster as one node. The first administrator queries the registry, the required
 * number of administrators sign each change, and they retry until the change has taken effect. Replaced keys leak, and
 * {@link KeyThief} nodes try to use leaked client keys.
 *
 * <p>If the first administrator gets no reply while its own key is being rotated, either the new key is already active
 * or the network is down. It therefore alternates between both keys, as the command-line tool does. Not thread-safe.
 */
public final class AdministratorNode implements SimNetwork.Endpoint {
    /** A pending task. {@code change} is present only for parameter changes. */
    private record Task(NodeFault.Kind kind, int node, Optional<UnaryOperator<ProtocolParameters>> change) {
        Task(NodeFault.Kind kind, int node) {
            this(kind, node, Optional.empty());
        }
    }

    /** The interval between polls for a new era. */
    private static final long POLL_MICROS = 50_000;

    /**
     * The first administrator tries its other key after this many request timeouts plus {@link #WAIT_LATENCIES}
     * latencies without a reply. The wait doubles each time.
     */
    private static final int WAIT_TIMEOUTS = 8;

    private static final int WAIT_LATENCIES = 40;

    private final World world;
    private final NodeId node = NodeId.client(Administrators.FIRST_ID);
    private final List<ClientNode> clients;
    private final ClientProcess process;
    private final int endpoint;
    private final Deque<Task> tasks = new ArrayDeque<>();

    /** The last key of each administrator that is known to be registered. */
    private final List<NodeKey> keys = new ArrayList<>();

    /** The former keys of administrators. */
    private final List<Signer> retiredKeys = new ArrayList<>();

    /** The new key of a rotation, generated once per task. */
    private Optional<NodeKey> nextKey = Optional.empty();

    private final PlanBuilder planner;
    private final Optional<RecoveryAgentNodes> agents;
    private final ReplicaHosts hosts;
    private long ticket;

    /** The time of the next poll while waiting for an era, or 0 if not waiting. */
    private long nextPollMicros;

    private long requestedAtMicros;
    private long timeoutMicros;
    private boolean requestInFlight;
    private long finishedCount;

    /** Whether the next new replica was started as a learner. */
    private boolean learnerStarted;

    /** Whether administrative changes are enabled, or soon will be. A version 1 cluster must activate them first. */
    private boolean activated;

    public AdministratorNode(World world, List<ClientNode> clients, ReplicaHosts hosts, RunObserver watch) {
        this.world = world;
        this.hosts = hosts;
        this.activated = world.genesis().activeAfterSeq() != GenesisRegistry.NOT_ACTIVATED;
        this.planner = new PlanBuilder(world);
        this.clients = clients;
        for (int i = 0; i < world.options().administrators(); i++) {
            keys.add(world.takeKey(NodeId.client(Administrators.FIRST_ID + i)));
        }
        this.timeoutMicros = timeoutMicros(world.options());
        this.process = new ClientProcess(world, node, name(), keys.get(0), watch, new ProcessCallbacks());
        this.endpoint = world.network().add(this);
        boolean recovers = world.options().hasFault(NodeFault.Kind.RECOVER_REPLICA)
                || world.options().hasFault(NodeFault.Kind.STEAL_RECOVERY_KEY);
        this.agents = recovers ? Optional.of(new RecoveryAgentNodes(world, hosts)) : Optional.empty();
    }

    /** Returns the first administrator's initial timeout. */
    public static long timeoutMicros(SimOptions options) {
        return WAIT_TIMEOUTS * 1_000L * options.parameters().requestTimeoutMillis()
                + WAIT_LATENCIES * options.latencyMaxMicros();
    }

    @Override
    public NodeId node() {
        return node;
    }

    @Override
    public String name() {
        return "admin";
    }

    @Override
    public boolean isReachableFrom(int from, long now) {
        return true;
    }

    @Override
    public boolean faulty() {
        return false;
    }

    @Override
    public Optional<PublicKey> connectionKey() {
        return world.connectionKey(process.key());
    }

    @Override
    public void deliver(InFlightMessage parcel) {
        process.deliver(parcel);
    }

    @Override
    public void deliverCorrupted(InFlightMessage parcel) {
        process.verify(parcel);
    }

    public void start() {
        process.openSession();
        scheduleTick();
    }

    private void scheduleTick() {
        world.events().after(world.options().parameters().tickMillis() * 1_000L, () -> {
            process.step(new Input.Tick());
            tryOtherKey();
            if (nextPollMicros > 0) {
                poll();
            }
            boolean waitsForEra = requestInFlight
                    && !tasks.isEmpty()
                    && tasks.element().kind().endsEra();
            if (waitsForEra && world.now() - requestedAtMicros >= timeoutMicros(world.options())) {
                // The read may be waiting to be ordered while the members wait for this node to start the new
                // replica.
                process.restart(process.key());
                requestInFlight = false;
                poll();
            }
            scheduleTick();
        });
    }

    /** Appends a task to the queue. */
    public void addTask(NodeFault.Kind kind, int about) {
        tasks.add(new Task(kind, about));
        poll();
    }

    /** Appends a change of the cluster parameters to the queue. */
    public void addParameterChange(UnaryOperator<ProtocolParameters> parameters) {
        tasks.add(new Task(NodeFault.Kind.CHANGE_PARAMETERS, 0, Optional.of(parameters)));
        poll();
    }

    /** Returns the recovery agents of a run that has any. */
    public RecoveryAgentNodes agents() {
        return agents.orElseThrow();
    }

    public boolean isDone() {
        return tasks.isEmpty();
    }

    /** Returns the number of unfinished tasks. */
    public int pendingTaskCount() {
        return tasks.size();
    }

    /** Queries the current state. Every task starts and ends with such a query. */
    private void poll() {
        if (requestInFlight || tasks.isEmpty() || world.now() < nextPollMicros) {
            return;
        }
        nextPollMicros = 0;
        if (!activated) {
            submit(new AdminOperation.ActivateRegistry());
            return;
        }
        if (tasks.element().kind().endsEra()) {
            requestInFlight = true;
            requestedAtMicros = world.now();
            ticket++;
            process.step(new Input.Read(ticket, new AdminOperation.ReadEraStatus().encode(), false));
        } else if (tasks.element().kind() == NodeFault.Kind.ACTIVATE_VERSION) {
            activate(0, 0);
        } else {
            submit(new AdminOperation.ListRegistrations(subjectId(tasks.element())));
        }
    }

    /** Activates an application version, or only queries the active version if {@code to} is 0. */
    private void activate(int from, int to) {
        long until = World.START_WALL_MILLIS + world.now() / 1_000 + PlanBuilder.VALID_MILLIS;
        String service = world.application().versionedService();
        ServiceChange change =
                to == 0 ? ServiceChange.query(service, until) : new ServiceChange(service, from, to, until);
        submit(new AdminOperation.ActivateService(
                change.approve(world.clusterId(), signers(world.genesis().requiredApprovals(), to))));
    }

    private void onActiveVersion(int version) {
        Task task = tasks.element();
        if (version >= task.node()) {
            completeTask(task);
        } else {
            activate(version, task.node());
        }
    }

    /** Each plan names the era that it creates, so a repeated plan is rejected and the administrators poll again. */
    private void onEraStatus(AdminResult.EraStatus now) {
        Task task = tasks.element();
        if (task.kind() == NodeFault.Kind.RECOVER_REPLICA) {
            recover(task, now);
            return;
        }
        if (task.kind() == NodeFault.Kind.ROTATE_REPLICA && nextKey.isEmpty()) {
            nextKey = Optional.of(world.newKey(NodeId.replica(task.node())));
            hosts.installNextKey(task.node(), nextKey.get());
        }
        Optional<Plan> wanted = planner.planForChange(
                task.kind(), task.node(), nextKey, task.change().orElse(same -> same), now);
        if (wanted.isEmpty()) {
            if (task.kind() == NodeFault.Kind.REPLACE_REPLICA && hasNewReplicaJoined(now)) {
                hosts.stop(task.node());
                if (!learnerStarted) {
                    hosts.start(planner.nextReplicaId(), now);
                }
                learnerStarted = false;
                planner.recordJoin();
            }
            completeTask(task);
            if (now.number() > 0) {
                distributeClusterFile(now);
            }
        } else if (now.boundary() > 0) {
            nextPollMicros = world.now() + POLL_MICROS;
        } else if (task.kind() == NodeFault.Kind.REPLACE_REPLICA && awaitsNewReplica(now)) {
            nextPollMicros = world.now() + POLL_MICROS;
            if (!learnerStarted) {
                learnerStarted = true;
                hosts.start(planner.nextReplicaId(), now);
            } else if ((world.keyedRandom().randomBits(DecisionKind.KEY, Mix.mix(8, task.node()), ticket) & 7) == 0) {
                // Occasionally cancel the pending plan. A later poll submits it again.
                List<Signer> signers = signers(world.genesis().requiredApprovals(), task.node());
                submit(new AdminOperation.AwaitLearners(
                        planner.unchangedPlan(now).approveWaiting(world.clusterId(), signers)));
            }
        } else {
            nextPollMicros = world.now() + POLL_MICROS;
            List<Signer> signers = signers(world.genesis().requiredApprovals(), task.node());
            // Usually let the new replica copy the state as a learner first, but sometimes skip that step.
            boolean waits = task.kind() == NodeFault.Kind.REPLACE_REPLICA
                    && (learnerStarted
                            || (world.keyedRandom().randomBits(DecisionKind.KEY, Mix.mix(7, task.node()), finishedCount)
                                            & 3)
                                    != 0);
            submit(
                    waits
                            ? new AdminOperation.AwaitLearners(wanted.get().approveWaiting(world.clusterId(), signers))
                            : new AdminOperation.AdoptPlan(wanted.get().approve(world.clusterId(), signers)));
        }
    }

    private void distributeClusterFile(AdminResult.EraStatus now) {
        world.eras().distributeToClients(hosts.config(), now);
        clients.forEach(ClientNode::restart);
        process.restart(process.key());
    }

    /** Administrators only enable proactive recovery. The agent then needs none of their keys. */
    private void recover(Task task, AdminResult.EraStatus now) {
        boolean enabled = PlanBuilder.recovery(now).isEnabled();
        if (enabled && agents().recover(task.node(), now)) {
            completeTask(task);
            distributeClusterFile(now);
            return;
        }
        nextPollMicros = world.now() + POLL_MICROS;
        if (!enabled && now.boundary() == 0) {
            Plan plan = agents().withRecoveryEnabled(planner.unchangedPlan(now));
            submit(new AdminOperation.AdoptPlan(
                    plan.approve(world.clusterId(), signers(world.genesis().requiredApprovals(), task.node()))));
        }
    }

    private boolean awaitsNewReplica(AdminResult.EraStatus now) {
        return now.waitingPlan()
                .filter(approved -> approved.plan().members().has(planner.nextReplicaId()))
                .isPresent();
    }

    /** Returns whether the next new replica is a member. It is not if the replica to be replaced had already left. */
    private boolean hasNewReplicaJoined(AdminResult.EraStatus now) {
        return now.plan()
                .filter(approved -> approved.plan().members().has(planner.nextReplicaId()))
                .isPresent();
    }

    /** Returns the registry ID of the task's subject. */
    private static int subjectId(Task task) {
        return task.kind() == NodeFault.Kind.ROTATE_ADMINISTRATOR ? Administrators.FIRST_ID + task.node() : task.node();
    }

    private void submit(AdminOperation operation) {
        requestInFlight = true;
        requestedAtMicros = world.now();
        ticket++;
        process.step(new Input.Submit(ticket, operation.encode()));
    }

    private void tryOtherKey() {
        boolean mayBeReplaced =
                requestInFlight && nextKey.isPresent() && tasks.element().equals(ownKeyRotation());
        if (mayBeReplaced && world.now() - requestedAtMicros >= timeoutMicros) {
            timeoutMicros *= 2;
            NodeKey other = process.key().equals(keys.get(0)) ? nextKey.get() : keys.get(0);
            process.restart(other);
            submit(new AdminOperation.ListRegistrations(subjectId(ownKeyRotation())));
        }
    }

    private static Task ownKeyRotation() {
        return new Task(NodeFault.Kind.ROTATE_ADMINISTRATOR, 0);
    }

    private void onResult(AdminResult result) {
        if (result instanceof AdminResult.RegistrationPage page) {
            onRegistryPage(page);
        } else if (result instanceof AdminResult.EraStatus now) {
            onEraStatus(now);
        } else if (activated && tasks.element().kind() == NodeFault.Kind.ACTIVATE_VERSION) {
            AdminResult.ChangeResult made = (AdminResult.ChangeResult) result;
            if (made.verdict() == AdminResult.Verdict.DONE) {
                onActiveVersion(Math.toIntExact(made.number()));
            }
        } else {
            // The first reply is the reply to the Begin operation.
            activated = true;
        }
    }

    private void onRegistryPage(AdminResult.RegistrationPage page) {
        Task task = tasks.element();
        Optional<Registration> now = page.registrations().stream()
                .filter(one -> one.id() == subjectId(task))
                .findFirst();
        Optional<Registration> wanted = desiredRegistration(task, now);
        if (wanted.isEmpty() || wanted.equals(now)) {
            completeTask(task);
        } else {
            submit(new AdminOperation.ChangeRegistration(signChange(wanted.get(), page.requiredApprovals())));
        }
    }

    /** Returns the registration that should replace {@code now}, or empty if there is nothing to change. */
    private Optional<Registration> desiredRegistration(Task task, Optional<Registration> now) {
        if (task.kind() == NodeFault.Kind.ADD_CLIENT) {
            PublicKey key = clients.get(task.node()).key().publicKey();
            return now.or(() -> Optional.of(new Registration(task.node(), key, "", Rights.ALL, true, 0)));
        }
        if (now.isEmpty() || !now.get().active()) {
            return now;
        }
        Registration before = now.get();
        return switch (task.kind()) {
            case REVOKE_CLIENT -> Optional.of(with(before, before.key(), before.rights(), false));
            case CHANGE_RIGHTS -> Optional.of(with(before, before.key(), randomPermissions(task), true));
            case ROTATE_CLIENT, ROTATE_ADMINISTRATOR -> {
                if (nextKey.isEmpty()) {
                    nextKey = Optional.of(world.newKey(NodeId.client(before.id())));
                }
                yield Optional.of(with(before, nextKey.get().publicKey(), before.rights(), true));
            }
            default -> throw new IllegalStateException(task.kind() + " is not for administrators");
        };
    }

    private static Registration with(Registration before, PublicKey key, Rights rights, boolean active) {
        return new Registration(before.id(), key, before.name(), rights, active, before.configuration());
    }

    private Rights randomPermissions(Task task) {
        long chance = world.keyedRandom().randomBits(DecisionKind.KEY, Mix.mix(4, task.node()), finishedCount);
        return new Rights((chance & 1) == 0, List.of(Bytes.utf8("k" + ((chance >>> 1) & 3))));
    }

    /** Signs a change, occasionally with a retired key. That attempt must be rejected, and the change is retried. */
    private Change.Approved signChange(Registration wanted, int needed) {
        long until = World.START_WALL_MILLIS + world.now() / 1_000 + PlanBuilder.VALID_MILLIS;
        return new Change(wanted, until).approve(world.clusterId(), signers(needed, wanted.id()));
    }

    private List<Signer> signers(int needed, int about) {
        long chance = world.keyedRandom().randomBits(DecisionKind.KEY, Mix.mix(5, about), ticket);
        List<Signer> signers = new ArrayList<>();
        if (!retiredKeys.isEmpty() && (chance & 3) == 0) {
            signers.add(retiredKeys.get((int) Long.remainderUnsigned(chance >>> 2, retiredKeys.size())));
        }
        for (int i = 0; signers.size() < needed; i++) {
            signers.add(keys.get((int) ((ticket + i) % keys.size())).signer());
        }
        return signers;
    }

    private void completeTask(Task task) {
        world.trace().event("administered", name(), task.node(), 0, task.kind().name());
        tasks.remove();
        finishedCount++;
        nextKey.ifPresent(key -> onKeyReplaced(task, key));
        nextKey = Optional.empty();
    }

    private void onKeyReplaced(Task task, NodeKey key) {
        if (task.kind() == NodeFault.Kind.ROTATE_REPLICA) {
            return;
        }
        if (task.kind() == NodeFault.Kind.ROTATE_CLIENT) {
            ClientNode client = clients.get(task.node());
            world.leak(client.node(), client.restart(key));
        } else {
            NodeKey before = keys.set(task.node(), key);
            retiredKeys.add(before.signer());
            world.leak(NodeId.client(Administrators.FIRST_ID + task.node()), before);
        }
    }

    private final class ProcessCallbacks implements ClientProcess.Callbacks {
        @Override
        public void send(int to, Message message) {
            world.network().send(endpoint, NodeId.replica(to), message, 0);
        }

        @Override
        public void onReply(long asked, AgreedReply answer) {
            if (asked != ticket) {
                return;
            }
            requestInFlight = false;
            if (answer.leaf().outcome() == Outcome.EXECUTED) {
                onResult(AdminResult.decode(answer.result()));
            } else if (answer.leaf().outcome() == Outcome.FAILED) {
                // Only activations fail. Either an earlier attempt succeeded, or a migration threw and would again.
                completeTask(tasks.element());
            }
            poll();
        }

        @Override
        public void onReadReply(long asked, Effect.CompleteRead read) {
            if (asked == ticket) {
                requestInFlight = false;
                onResult(AdminResult.decode(read.reply().result()));
                poll();
            }
        }

        @Override
        public void onSubscriptionEffect(Effect effect) {
            throw new IllegalStateException("administrators follow nothing");
        }

        @Override
        public void onFailure(long asked, Failure failure) {
            if (asked == ticket) {
                requestInFlight = false;
                poll();
            }
        }
    }
}
