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
import io.pbft.simulator.world.Fault;
import io.pbft.simulator.world.Mix;
import io.pbft.simulator.world.Parcel;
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
 * {@link Thief} nodes try to use leaked client keys.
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
    private static final long PAUSE_MICROS = 50_000;

    /**
     * The first administrator tries its other key after this many request timeouts plus {@link #PATIENCE_LATENCIES}
     * latencies without a reply. The wait doubles each time.
     */
    private static final int PATIENCE_TIMEOUTS = 8;

    private static final int PATIENCE_LATENCIES = 40;

    private final World world;
    private final NodeId node = NodeId.client(Administrators.FIRST_ID);
    private final List<ClientNode> clients;
    private final ClientProcess process;
    private final int endpoint;
    private final Deque<Task> tasks = new ArrayDeque<>();

    /** The last key of each administrator that is known to be registered. */
    private final List<NodeKey> keys = new ArrayList<>();

    /** The former keys of administrators. */
    private final List<Signer> retired = new ArrayList<>();

    /** The new key of a rotation, generated once per task. */
    private Optional<NodeKey> next = Optional.empty();

    private final Planner planner;
    private final Optional<RecoveryAgentNodes> agents;
    private final Machines machines;
    private long ticket;

    /** The time of the next poll while waiting for an era, or 0 if not waiting. */
    private long looksAgainMicros;

    private long askedMicros;
    private long patienceMicros;
    private boolean asks;
    private long finished;

    /** Whether the next new replica was started as a learner. */
    private boolean copies;

    /** Whether administrative changes are enabled, or soon will be. A version 1 cluster must activate them first. */
    private boolean begun;

    public AdministratorNode(World world, List<ClientNode> clients, Machines machines, Watch watch) {
        this.world = world;
        this.machines = machines;
        this.begun = world.founders().after() != GenesisRegistry.NOT_YET;
        this.planner = new Planner(world);
        this.clients = clients;
        for (int i = 0; i < world.options().administrators(); i++) {
            keys.add(world.takeKey(NodeId.client(Administrators.FIRST_ID + i)));
        }
        this.patienceMicros = patienceMicros(world.options());
        this.process = new ClientProcess(world, node, name(), keys.get(0), watch, new User());
        this.endpoint = world.network().add(this);
        boolean recovers = world.options().has(NodeFault.Kind.RECOVER_REPLICA)
                || world.options().has(NodeFault.Kind.STEAL_RECOVERY_KEY);
        this.agents = recovers ? Optional.of(new RecoveryAgentNodes(world, machines)) : Optional.empty();
    }

    /** Returns the first administrator's initial timeout. */
    public static long patienceMicros(SimOptions options) {
        return PATIENCE_TIMEOUTS * 1_000L * options.parameters().requestTimeoutMillis()
                + PATIENCE_LATENCIES * options.latencyMaxMicros();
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
    public boolean reachableFrom(int from, long now) {
        return true;
    }

    @Override
    public boolean faulty() {
        return false;
    }

    @Override
    public Optional<PublicKey> connectsWith() {
        return world.connectsWith(process.key());
    }

    @Override
    public void deliver(Parcel parcel) {
        process.deliver(parcel);
    }

    @Override
    public void deliverSpoilt(Parcel parcel) {
        process.verdict(parcel);
    }

    public void start() {
        process.askForSession();
        tickLater();
    }

    private void tickLater() {
        world.events().after(world.options().parameters().tickMillis() * 1_000L, () -> {
            process.step(new Input.Tick());
            tryOtherKey();
            if (looksAgainMicros > 0) {
                look();
            }
            boolean waitsForEra =
                    asks && !tasks.isEmpty() && tasks.element().kind().endsEra();
            if (waitsForEra && world.now() - askedMicros >= patienceMicros(world.options())) {
                // The read may be waiting to be ordered while the members wait for this node to start the new
                // replica.
                process.restart(process.key());
                asks = false;
                look();
            }
            tickLater();
        });
    }

    /** Appends a task to the queue. */
    public void tell(NodeFault.Kind kind, int about) {
        tasks.add(new Task(kind, about));
        look();
    }

    /** Appends a change of the cluster parameters to the queue. */
    public void tellToChange(UnaryOperator<ProtocolParameters> parameters) {
        tasks.add(new Task(NodeFault.Kind.CHANGE_PARAMETERS, 0, Optional.of(parameters)));
        look();
    }

    /** Returns the recovery agents of a run that has any. */
    public RecoveryAgentNodes agents() {
        return agents.orElseThrow();
    }

    public boolean isDone() {
        return tasks.isEmpty();
    }

    /** Returns the number of unfinished tasks. */
    public int waiting() {
        return tasks.size();
    }

    /** Queries the current state. Every task starts and ends with such a query. */
    private void look() {
        if (asks || tasks.isEmpty() || world.now() < looksAgainMicros) {
            return;
        }
        looksAgainMicros = 0;
        if (!begun) {
            ask(new AdminOperation.Begin());
            return;
        }
        if (tasks.element().kind().endsEra()) {
            asks = true;
            askedMicros = world.now();
            ticket++;
            process.step(new Input.Read(ticket, new AdminOperation.Standing().encode(), false));
        } else if (tasks.element().kind() == NodeFault.Kind.ACTIVATE_VERSION) {
            activate(0, 0);
        } else {
            ask(new AdminOperation.Registered(id(tasks.element())));
        }
    }

    /** Activates an application version, or only queries the active version if {@code to} is 0. */
    private void activate(int from, int to) {
        long until = World.WALL_MILLIS + world.now() / 1_000 + Planner.VALID_MILLIS;
        String service = world.application().versionedService();
        ServiceChange change =
                to == 0 ? ServiceChange.query(service, until) : new ServiceChange(service, from, to, until);
        ask(new AdminOperation.Serve(
                change.approve(world.clusterId(), signers(world.founders().needed(), to))));
    }

    private void versionInForce(int version) {
        Task task = tasks.element();
        if (version >= task.node()) {
            done(task);
        } else {
            activate(version, task.node());
        }
    }

    /** Each plan names the era that it creates, so a repeated plan is rejected and the administrators poll again. */
    private void standing(AdminResult.Standing now) {
        Task task = tasks.element();
        if (task.kind() == NodeFault.Kind.RECOVER_REPLICA) {
            recover(task, now);
            return;
        }
        if (task.kind() == NodeFault.Kind.ROTATE_REPLICA && next.isEmpty()) {
            next = Optional.of(world.newKey(NodeId.replica(task.node())));
            machines.prepare(task.node(), next.get());
        }
        Optional<Plan> wanted =
                planner.wanted(task.kind(), task.node(), next, task.change().orElse(same -> same), now);
        if (wanted.isEmpty()) {
            if (task.kind() == NodeFault.Kind.REPLACE_REPLICA && hasCome(now)) {
                machines.stop(task.node());
                if (!copies) {
                    machines.start(planner.newcomer(), now);
                }
                copies = false;
                planner.hasJoined();
            }
            done(task);
            if (now.number() > 0) {
                distribute(now);
            }
        } else if (now.border() > 0) {
            looksAgainMicros = world.now() + PAUSE_MICROS;
        } else if (task.kind() == NodeFault.Kind.REPLACE_REPLICA && awaitsNewcomer(now)) {
            looksAgainMicros = world.now() + PAUSE_MICROS;
            if (!copies) {
                copies = true;
                machines.start(planner.newcomer(), now);
            } else if ((world.keyed().bits(Fault.KEY, Mix.mix(8, task.node()), ticket) & 7) == 0) {
                // Occasionally cancel the pending plan. A later poll submits it again.
                List<Signer> signers = signers(world.founders().needed(), task.node());
                ask(new AdminOperation.Await(planner.nobodyNew(now).approveWaiting(world.clusterId(), signers)));
            }
        } else {
            looksAgainMicros = world.now() + PAUSE_MICROS;
            List<Signer> signers = signers(world.founders().needed(), task.node());
            // Usually let the new replica copy the state as a learner first, but sometimes skip that step.
            boolean waits = task.kind() == NodeFault.Kind.REPLACE_REPLICA
                    && (copies || (world.keyed().bits(Fault.KEY, Mix.mix(7, task.node()), finished) & 3) != 0);
            ask(
                    waits
                            ? new AdminOperation.Await(wanted.get().approveWaiting(world.clusterId(), signers))
                            : new AdminOperation.Adopt(wanted.get().approve(world.clusterId(), signers)));
        }
    }

    private void distribute(AdminResult.Standing now) {
        world.eras().tell(machines.config(), now);
        clients.forEach(ClientNode::restart);
        process.restart(process.key());
    }

    /** Administrators only enable proactive recovery. The agent then needs none of their keys. */
    private void recover(Task task, AdminResult.Standing now) {
        boolean enabled = Planner.recovery(now).isEnabled();
        if (enabled && agents().recover(task.node(), now)) {
            done(task);
            distribute(now);
            return;
        }
        looksAgainMicros = world.now() + PAUSE_MICROS;
        if (!enabled && now.border() == 0) {
            Plan plan = agents().enabling(planner.nobodyNew(now));
            ask(new AdminOperation.Adopt(
                    plan.approve(world.clusterId(), signers(world.founders().needed(), task.node()))));
        }
    }

    private boolean awaitsNewcomer(AdminResult.Standing now) {
        return now.awaited()
                .filter(approved -> approved.plan().members().has(planner.newcomer()))
                .isPresent();
    }

    /** Returns whether the next new replica is a member. It is not if the replica to be replaced had already left. */
    private boolean hasCome(AdminResult.Standing now) {
        return now.plan()
                .filter(approved -> approved.plan().members().has(planner.newcomer()))
                .isPresent();
    }

    /** Returns the registry ID of the task's subject. */
    private static int id(Task task) {
        return task.kind() == NodeFault.Kind.ROTATE_ADMINISTRATOR ? Administrators.FIRST_ID + task.node() : task.node();
    }

    private void ask(AdminOperation operation) {
        asks = true;
        askedMicros = world.now();
        ticket++;
        process.step(new Input.Submit(ticket, operation.encode()));
    }

    private void tryOtherKey() {
        boolean mayBeReplaced = asks && next.isPresent() && tasks.element().equals(ownKey());
        if (mayBeReplaced && world.now() - askedMicros >= patienceMicros) {
            patienceMicros *= 2;
            NodeKey other = process.key().equals(keys.get(0)) ? next.get() : keys.get(0);
            process.restart(other);
            ask(new AdminOperation.Registered(id(ownKey())));
        }
    }

    private static Task ownKey() {
        return new Task(NodeFault.Kind.ROTATE_ADMINISTRATOR, 0);
    }

    private void heard(AdminResult result) {
        if (result instanceof AdminResult.Page page) {
            registered(page);
        } else if (result instanceof AdminResult.Standing now) {
            standing(now);
        } else if (begun && tasks.element().kind() == NodeFault.Kind.ACTIVATE_VERSION) {
            AdminResult.Made made = (AdminResult.Made) result;
            if (made.verdict() == AdminResult.Verdict.DONE) {
                versionInForce(Math.toIntExact(made.number()));
            }
        } else {
            // The first reply is the reply to the Begin operation.
            begun = true;
        }
    }

    private void registered(AdminResult.Page page) {
        Task task = tasks.element();
        Optional<Registration> now =
                page.registered().stream().filter(one -> one.id() == id(task)).findFirst();
        Optional<Registration> wanted = wanted(task, now);
        if (wanted.isEmpty() || wanted.equals(now)) {
            done(task);
        } else {
            ask(new AdminOperation.Make(signed(wanted.get(), page.needed())));
        }
    }

    /** Returns the registration that should replace {@code now}, or empty if there is nothing to change. */
    private Optional<Registration> wanted(Task task, Optional<Registration> now) {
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
            case CHANGE_RIGHTS -> Optional.of(with(before, before.key(), rights(task), true));
            case ROTATE_CLIENT, ROTATE_ADMINISTRATOR -> {
                if (next.isEmpty()) {
                    next = Optional.of(world.newKey(NodeId.client(before.id())));
                }
                yield Optional.of(with(before, next.get().publicKey(), before.rights(), true));
            }
            default -> throw new IllegalStateException(task.kind() + " is not for administrators");
        };
    }

    private static Registration with(Registration before, PublicKey key, Rights rights, boolean active) {
        return new Registration(before.id(), key, before.name(), rights, active, before.number());
    }

    private Rights rights(Task task) {
        long chance = world.keyed().bits(Fault.KEY, Mix.mix(4, task.node()), finished);
        return new Rights((chance & 1) == 0, List.of(Bytes.utf8("k" + ((chance >>> 1) & 3))));
    }

    /** Signs a change, occasionally with a retired key. That attempt must be rejected, and the change is retried. */
    private Change.Approved signed(Registration wanted, int needed) {
        long until = World.WALL_MILLIS + world.now() / 1_000 + Planner.VALID_MILLIS;
        return new Change(wanted, until).approve(world.clusterId(), signers(needed, wanted.id()));
    }

    private List<Signer> signers(int needed, int about) {
        long chance = world.keyed().bits(Fault.KEY, Mix.mix(5, about), ticket);
        List<Signer> signers = new ArrayList<>();
        if (!retired.isEmpty() && (chance & 3) == 0) {
            signers.add(retired.get((int) Long.remainderUnsigned(chance >>> 2, retired.size())));
        }
        for (int i = 0; signers.size() < needed; i++) {
            signers.add(keys.get((int) ((ticket + i) % keys.size())).signer());
        }
        return signers;
    }

    private void done(Task task) {
        world.trace().event("administered", name(), task.node(), 0, task.kind().name());
        tasks.remove();
        finished++;
        next.ifPresent(key -> replaced(task, key));
        next = Optional.empty();
    }

    private void replaced(Task task, NodeKey key) {
        if (task.kind() == NodeFault.Kind.ROTATE_REPLICA) {
            return;
        }
        if (task.kind() == NodeFault.Kind.ROTATE_CLIENT) {
            ClientNode client = clients.get(task.node());
            world.leak(client.node(), client.restart(key));
        } else {
            NodeKey before = keys.set(task.node(), key);
            retired.add(before.signer());
            world.leak(NodeId.client(Administrators.FIRST_ID + task.node()), before);
        }
    }

    private final class User implements ClientProcess.User {
        @Override
        public void send(int to, Message message) {
            world.network().send(endpoint, NodeId.replica(to), message, 0);
        }

        @Override
        public void answered(long asked, AgreedReply answer) {
            if (asked != ticket) {
                return;
            }
            asks = false;
            if (answer.leaf().outcome() == Outcome.EXECUTED) {
                heard(AdminResult.decode(answer.result()));
            } else if (answer.leaf().outcome() == Outcome.FAILED) {
                // Only activations fail. Either an earlier attempt succeeded, or a migration threw and would again.
                done(tasks.element());
            }
            look();
        }

        @Override
        public void read(long asked, Effect.CompleteRead read) {
            if (asked == ticket) {
                asks = false;
                heard(AdminResult.decode(read.answer().result()));
                look();
            }
        }

        @Override
        public void told(Effect effect) {
            throw new IllegalStateException("administrators follow nothing");
        }

        @Override
        public void failed(long asked, Failure failure) {
            if (asked == ticket) {
                asks = false;
                look();
            }
        }
    }
}
