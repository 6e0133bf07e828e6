package io.pbft.simulator.node;

import io.pbft.client.core.AgreedReply;
import io.pbft.client.core.CallFailure;
import io.pbft.client.core.Effect;
import io.pbft.client.core.Input;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.message.Message;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.world.InFlightMessage;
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
 * {@link ClientKeyThief} nodes try to use leaked client keys. In a run with organizations, this node is an operator who
 * submits proposals instead.
 *
 * <p>This class queues the tasks and sends their requests. {@link RegistrationTasks}, {@link ServiceTasks} and {@link EraTasks}
 * decide on the next step of a task.
 *
 * <p>If the first administrator gets no reply while its own key is being rotated, either the new key is already active
 * or the network is down. It therefore alternates between both keys, as the command-line tool does. Not thread-safe.
 */
public final class AdministratorNode implements SimNetwork.Endpoint {
    /** The interval between polls for a new era. */
    private static final long POLL_INTERVAL_MICROS = 50_000;

    /**
     * The first administrator tries its other key after this many request timeouts plus {@link #KEY_SWITCH_LATENCIES}
     * latencies without a reply. The wait doubles each time.
     */
    private static final int KEY_SWITCH_TIMEOUTS = 8;

    private static final int KEY_SWITCH_LATENCIES = 40;

    private final World world;
    private final NodeId node = NodeId.client(Administrators.FIRST_ID);
    private final AdministratorKeys keys;
    private final ClientProcess process;
    private final int endpoint;
    private final Deque<AdminTask> tasks = new ArrayDeque<>();
    private final RegistrationTasks registrations;
    private final ServiceTasks services;
    private final EraTasks eras;
    private final List<Runnable> afterRegistration = new ArrayList<>();
    private boolean registering;
    private long registeredAtMicros;
    private long currentTicket;

    /** The time of the next poll while waiting for an era, or 0 if not waiting. */
    private long nextPollMicros;

    private long requestedAtMicros;
    private long timeoutMicros;
    private boolean requestInFlight;
    private long finishedTaskCount;

    /** Whether administrative changes are enabled, or soon will be. A version 1 cluster must activate them first. */
    private boolean registryActivated;

    public AdministratorNode(World world, List<ClientNode> clients, ReplicaHosts hosts, RunObserver watch) {
        this.world = world;
        this.registryActivated = world.genesis().activeAfterSeq() != GenesisRegistry.NOT_ACTIVATED;
        this.keys = new AdministratorKeys(world);
        this.timeoutMicros = timeoutMicros(world.options());
        this.process = new ClientProcess(world, node, name(), keys.first(), watch, new ProcessCallbacks());
        this.endpoint = world.network().addEndpoint(this);
        Optional<OperatorProposals> proposals =
                world.charteredConfig().map(genesis -> new OperatorProposals(world, clients));
        this.registrations = new RegistrationTasks(world, this, keys, clients, proposals);
        this.services = new ServiceTasks(world, this, proposals);
        this.eras = new EraTasks(world, this, clients, hosts);
    }

    /** Returns the first administrator's initial timeout. */
    public static long timeoutMicros(SimOptions options) {
        return KEY_SWITCH_TIMEOUTS * 1_000L * options.parameters().requestTimeoutMillis()
                + KEY_SWITCH_LATENCIES * options.latencyMaxMicros();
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
        return Optional.of(process.key().publicKey());
    }

    @Override
    public void deliver(InFlightMessage parcel) {
        process.deliver(parcel);
    }

    @Override
    public void verifyCorrupted(InFlightMessage parcel) {
        process.verify(parcel);
    }

    public void start() {
        process.openSession();
        scheduleTick();
        // A genesis registers no clients.
        for (int id = 0;
                world.charteredConfig().isPresent() && id < world.options().initialClientCount();
                id += Proposal.ACTIONS_MAX) {
            registering = true;
            addTask(NodeFault.Kind.ADD_CLIENT, id);
        }
    }

    /** Runs an action once the initial clients are registered, which is immediately unless the cluster has a charter. */
    public void afterRegistration(Runnable action) {
        if (registering) {
            afterRegistration.add(action);
        } else {
            action.run();
        }
    }

    public long registeredAtMicros() {
        return registeredAtMicros;
    }

    private void scheduleTick() {
        world.eventQueue().scheduleAfter(world.options().parameters().tickMillis() * 1_000L, () -> {
            process.step(new Input.Tick());
            switchKeyOnTimeout();
            if (nextPollMicros > 0) {
                pollForCurrentTask();
            }
            boolean waitsForEra = requestInFlight
                    && !tasks.isEmpty()
                    && tasks.element().kind().endsEra();
            if (waitsForEra && world.now() - requestedAtMicros >= timeoutMicros(world.options())) {
                // The read may be waiting to be ordered while the members wait for this node to start the new
                // replica.
                restartProcess();
                requestInFlight = false;
                pollForCurrentTask();
            }
            scheduleTick();
        });
    }

    /** Appends a task to the queue. */
    public void addTask(NodeFault.Kind kind, int about) {
        tasks.add(new AdminTask(kind, about, UnaryOperator.identity()));
        pollForCurrentTask();
    }

    /** Appends a change of the cluster parameters to the queue. */
    public void addParameterChange(UnaryOperator<ProtocolParameters> parameters) {
        tasks.add(new AdminTask(NodeFault.Kind.CHANGE_PARAMETERS, 0, parameters));
        pollForCurrentTask();
    }

    /** Returns the recovery agents of a run that has any. */
    public RecoveryAgentNodes recoveryAgents() {
        return eras.recoveryAgents();
    }

    public boolean isDone() {
        return tasks.isEmpty();
    }

    /** Returns the number of unfinished tasks. */
    public int pendingTaskCount() {
        return tasks.size();
    }

    /** Queries the current state. Every task starts and ends with such a query. */
    void pollForCurrentTask() {
        if (requestInFlight || tasks.isEmpty() || world.now() < nextPollMicros) {
            return;
        }
        nextPollMicros = 0;
        if (!registryActivated) {
            submit(new AdminOperation.ActivateRegistry());
            return;
        }
        if (tasks.element().kind().endsEra()) {
            requestInFlight = true;
            requestedAtMicros = world.now();
            currentTicket++;
            process.step(new Input.Read(currentTicket, new AdminOperation.ReadEraStatus().encode(), false));
        } else if (ServiceTasks.handles(tasks.element())) {
            services.poll(tasks.element());
        } else {
            registrations.poll(tasks.element());
        }
    }

    /** Delays the next poll while the current task waits for an era. */
    void pollLater() {
        nextPollMicros = world.now() + POLL_INTERVAL_MICROS;
    }

    void restartProcess() {
        process.restart(process.key());
    }

    long currentTicket() {
        return currentTicket;
    }

    long finishedTaskCount() {
        return finishedTaskCount;
    }

    List<Signer> chooseSigners(int about) {
        return keys.chooseSigners(world.genesis().requiredApprovals(), about, currentTicket);
    }

    void submit(AdminOperation operation) {
        requestInFlight = true;
        requestedAtMicros = world.now();
        currentTicket++;
        process.step(new Input.Submit(currentTicket, operation.encode()));
    }

    private void switchKeyOnTimeout() {
        if (!requestInFlight || tasks.isEmpty() || world.now() - requestedAtMicros < timeoutMicros) {
            return;
        }
        AdminTask task = tasks.element();
        if (task.kind() == NodeFault.Kind.ROTATE_ADMINISTRATOR
                && task.targetId() == 0
                && task.nextKey().isPresent()) {
            timeoutMicros *= 2;
            process.restart(process.key().equals(keys.first()) ? task.nextKey().get() : keys.first());
            registrations.poll(task);
        }
    }

    private void onResult(AdminResult result) {
        if (result instanceof AdminResult.RegistrationPage page) {
            registrations.onRegistryPage(tasks.element(), page);
        } else if (result instanceof AdminResult.EraStatus now) {
            eras.onEraStatus(tasks.element(), now);
        } else if (registryActivated && ServiceTasks.handles(tasks.element())) {
            services.onResult(tasks.element(), (AdminResult.ChangeResult) result);
        } else {
            // The first reply is the reply to the Begin operation.
            registryActivated = true;
        }
    }

    void completeTask() {
        AdminTask task = tasks.remove();
        world.trace()
                .recordEvent(
                        "administered", name(), task.targetId(), 0, task.kind().name());
        if (!registering) {
            world.faultCounts().addCompleted(task.kind(), task.targetId());
        }
        finishedTaskCount++;
        if (registering && tasks.isEmpty()) {
            registering = false;
            registeredAtMicros = world.now();
            afterRegistration.forEach(Runnable::run);
        }
        registrations.onCompleted(task);
    }

    private final class ProcessCallbacks implements ClientProcess.Callbacks {
        @Override
        public void send(int to, Message message) {
            world.network().send(endpoint, NodeId.replica(to), message, 0);
        }

        @Override
        public void onReply(long callTicket, AgreedReply reply) {
            if (callTicket != currentTicket) {
                return;
            }
            requestInFlight = false;
            if (reply.leaf().outcome() == Outcome.EXECUTED) {
                onResult(AdminResult.decode(reply.result()));
            } else if (reply.leaf().outcome() == Outcome.FAILED) {
                services.onFailure(tasks.element());
            }
            pollForCurrentTask();
        }

        @Override
        public void onReadReply(long callTicket, Effect.CompleteRead read) {
            if (callTicket == currentTicket) {
                requestInFlight = false;
                onResult(AdminResult.decode(read.reply().result()));
                pollForCurrentTask();
            }
        }

        @Override
        public void onSubscriptionEffect(Effect effect) {
            throw new IllegalStateException("administrators follow nothing");
        }

        @Override
        public void onFailure(long callTicket, CallFailure failure) {
            if (callTicket == currentTicket) {
                requestInFlight = false;
                pollForCurrentTask();
            }
        }
    }
}
