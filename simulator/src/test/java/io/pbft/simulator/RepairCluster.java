package io.pbft.simulator;

import static io.pbft.simulator.RepairScenario.require;

import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.Rights;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.protocol.service.Service;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.journal.JournalContents;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Services;
import io.pbft.simulator.CharterCluster.Violation;
import io.pbft.simulator.byzantine.ByzantineReplica;
import io.pbft.simulator.byzantine.CollusionState;
import io.pbft.simulator.check.RunCheckers;
import io.pbft.simulator.check.SubscriptionCheck;
import io.pbft.simulator.model.ModelStep;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.RunObserver;
import io.pbft.simulator.node.SimulatedIds;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.Application;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.Specification;
import io.pbft.simulator.world.SendOnlyEndpoint;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A simulated cluster with a charter, a ledger and a buggy pinned jar, in which replica 0 may be faulty. It checks the rules
 * of a repair on every message of a correct replica. Not thread-safe.
 */
final class RepairCluster {
    static final String SERVICE = "buggy";
    static final int VERSION_MAX = 8;
    static final List<Integer> CORRECT = List.of(1, 2, 3);

    private static final long LIVENESS_BOUND_MICROS = 120_000_000;
    private static final long RESEND_MICROS = 200_000;

    final World world;
    final ClusterConfig genesis;
    final List<ReplicaNode> replicas = new ArrayList<>();

    /** The last reply of a correct replica in each session. A Byzantine replica can turn any reply into an acknowledgment. */
    final Map<Long, ReplyLeaf> replies = new TreeMap<>();

    /** The result in the last reply of each session. */
    final Map<Long, Bytes> results = new TreeMap<>();

    /** The payload that each session has written successfully, according to any correct replica. */
    final Map<Long, String> acknowledged = new TreeMap<>();

    /** The last stable checkpoint whose state each replica has stored. */
    final long[] storedSeqs = new long[4];

    /** The last batch for which each replica has sent a reply. */
    final long[] repliedSeqs = new long[4];

    final List<ReadReply> readReplies = new ArrayList<>();
    final List<Refusal> refusals = new ArrayList<>();
    final List<ModelStep> modelSteps = new ArrayList<>();
    final OutcomeCheck outcomeCheck = new OutcomeCheck();
    long registrationSeq;

    private final BiFunction<Integer, String, ServiceProvider> providers;
    private final boolean[] hasDivergenceProof = new boolean[4];
    private final ReplicaProcesses processes;
    private final Map<Long, Signed<Request>> requests = new LinkedHashMap<>();
    private final Map<Integer, Integer> endpoints = new HashMap<>();
    private final Map<List<Long>, Checkpoint> signed = new HashMap<>();
    private final Set<Message> votesOfFaulty = new HashSet<>();
    private final long[] stableSeqs = new long[4];
    private final List<Violation> violations = new ArrayList<>();
    private long nextResendMicros;

    /** @param providers creates the service for a version and the name of a replica */
    RepairCluster(String commandLine, int featureLevel, BiFunction<Integer, String, ServiceProvider> providers) {
        this.providers = providers;
        String parameters = " --parameters checkpointInterval=8,window=32,ledger=1,eventBytesMax=65536";
        SimOptions options = SimOptions.parse(List.of((commandLine + parameters).split(" ")));
        world = new World(
                options,
                false,
                unused -> new Buggy(),
                (scheme, keys) -> Optional.of(SimulatedIds.atLevel(
                        featureLevel,
                        Genesis.build(
                                IntStream.range(0, 4)
                                        .mapToObj(id -> CharterCluster.descriptor(scheme, id, keys.get(id)))
                                        .toList(),
                                3,
                                options.parameters(),
                                List.of(jar(1, "").version())))));
        genesis = world.charteredConfig().orElseThrow();
        processes = new ReplicaProcesses(options, world, replicas);
        RunObserver observer = observer(new RunCheckers(world, replicas::get).subscriptionCheck());
        for (int id = 0; id < 4; id++) {
            replicas.add(new ReplicaNode(world, id, false, world.takeSealer(NodeId.replica(id)), id > 0, observer));
            processes.registerExitHandlers(replicas.get(id));
        }
        options.byzantineReplicas()
                .forEach((id, behaviours) -> ByzantineReplica.install(
                        world, replicas.get(id), behaviours, new CollusionState(options.quorum(), about -> 0)));
    }

    /** Starts the replicas, and registers client 0. */
    void start(long quotaBytes) {
        replicas.forEach(replica -> replica.start(false));
        enact(new Action.AddClient(new ClientRecord(signer("client").publicKey(), "", "b", Rights.ALL), quotaBytes));
        registrationSeq = replies.values().iterator().next().seq();
    }

    private RunObserver observer(SubscriptionCheck subscriptions) {
        InvocationHandler handler = (proxy, method, args) -> {
            try {
                switch (method.getName()) {
                    case "onEffect" -> onEffect((int) args[0], (Effect) args[1]);
                    case "onSent" -> onSent((int) args[0], (Message) args[1]);
                    case "onModelStep" -> modelSteps.add((ModelStep) args[0]);
                    case "onStarted" -> hasDivergenceProof[(int) args[0]] = false;
                    case "onJournalEntryDurable" ->
                        outcomeCheck.onJournalEntryDurable((int) args[0], (JournalEntry) args[1]);
                    case "onSentByDiskFaultReplica" -> onSentByFaulty(replicas.get((int) args[0]), (Message) args[2]);
                    case "onEvidenceStored" ->
                        require(
                                ((Signed<?>) args[1]).statement().signer().index() == 0,
                                "a correct replica is accused");
                    case "onFailure" ->
                        require(
                                args[1] instanceof OutOfMemoryError,
                                args[0] + " fails with " + args[1] + " at "
                                        + Stream.of(((Throwable) args[1]).getStackTrace())
                                                .limit(4)
                                                .toList());
                    default -> {}
                }
            } catch (Violation violation) {
                violations.add(violation);
            }
            return method.getReturnType() == SubscriptionCheck.class ? subscriptions : null;
        };
        return (RunObserver)
                Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {RunObserver.class}, handler);
    }

    /**
     * Checks that a replica casts no new vote between the loss of its journal and the end of its rejoin. It may repeat
     * a vote that it finds in a certificate. The status alone does not identify that period, because a replica also
     * reports REJOINING during a repair, which it announces with an OUTCOME.
     */
    private void onSentByFaulty(ReplicaNode node, Message message) {
        if (message.type() == MessageType.OUTCOME && votesOfFaulty.add(message) && node.mustRejoin()) {
            OutcomeCheck.require(
                    node.report().orElseThrow().status() != ReplicaReport.Status.REJOINING,
                    "a replica votes for an outcome without its journal");
        }
    }

    private void onEffect(int replica, Effect effect) {
        if (effect instanceof Effect.TruncateJournal truncate) {
            if (isBound(replica)) {
                // The waiting requests arrive while the proof of the repaired state is being written.
                nextResendMicros = 0;
            }
            storedSeqs[replica] = truncate.stable().seq();
            hasDivergenceProof[replica] = false;
            stableSeqs[replica] =
                    Math.max(stableSeqs[replica], truncate.stable().seq());
        } else if (effect instanceof Effect.PersistStableProof proof) {
            stableSeqs[replica] = Math.max(stableSeqs[replica], proof.stable().seq());
        } else if (effect instanceof Effect.JournalAndSend send && isBound(replica)) {
            long end = endOfRepair(replica);
            require(
                    send.promise() instanceof Promise.EnterView
                            || (send.promise() instanceof Promise.SendOutcome announcement
                                    && announcement.vote().seq() == end)
                            || (send.promise() instanceof Promise.SendCheckpoint vote
                                    && vote.checkpoint().seq() == end),
                    "replica " + replica + " votes before a quorum has certified its repair");
        } else if (effect instanceof Effect.ReportEvent note && note.event() == CoreEvent.STATES_DIFFER) {
            require(
                    !isBound(replica) || note.seq() >= endOfRepair(replica),
                    "replica " + replica + " reports the divergence that it is repairing");
            // Three different states leave none with a quorum, whatever the fourth replica signs.
            hasDivergenceProof[replica] |= note.detail().matches("(.* state ){3}.*");
        }
    }

    private void onReply(int replica, ReplyLeaf reply) {
        repliedSeqs[replica] = Math.max(repliedSeqs[replica], reply.seq());
        replies.put(reply.epoch(), reply);
        if (reply.client() == 0 && reply.outcome() == Outcome.EXECUTED) {
            Bytes operation = requests.get(reply.epoch()).statement().operation(0);
            acknowledged.put(reply.epoch(), Service.withoutPrefix(operation).toUtf8());
        }
    }

    private void onSent(int replica, Message message) {
        outcomeCheck.onSent(replica, message);
        if (message instanceof Reply reply) {
            require(!hasDivergenceProof[replica], "replica " + replica + " replies after a proven divergence");
            for (Reply.Item item : reply.items()) {
                onReply(replica, item.leaf());
                item.result().ifPresent(result -> results.put(item.leaf().epoch(), result));
            }
        } else if (message instanceof ReadReply read) {
            readReplies.add(read);
        } else if (message instanceof Refusal refusal) {
            refusals.add(refusal);
        } else if (message instanceof Signed<?> any
                && any.statement() instanceof OutcomeVote vote
                && replicas.get(replica).acceptedRepair().stream()
                        .noneMatch(file -> file.repair().digest().equals(vote.digest()))) {
            outcomeCheck.onVote(replica, vote);
        }
        require(
                !(message instanceof Reply && isBound(replica)),
                "replica " + replica + " replies from an uncertified repair");
        if (message instanceof Signed<?> vote && vote.statement() instanceof Checkpoint checkpoint) {
            require(
                    signed.computeIfAbsent(List.of((long) replica, checkpoint.seq()), first -> checkpoint)
                            .equals(checkpoint),
                    "replica " + replica + " signs two states at " + checkpoint.seq());
        }
    }

    private long endOfRepair(int replica) {
        return replicas.get(replica).acceptedRepair().orElseThrow().repair().resumeSeq();
    }

    boolean isBound(int replica) {
        return replicas.get(replica)
                .acceptedRepair()
                .filter(file -> stableSeqs[replica] < file.repair().resumeSeq())
                .isPresent();
    }

    Optional<Checkpoint> signed(int replica, long seq) {
        return Optional.ofNullable(signed.get(List.of((long) replica, seq)));
    }

    long stableSeq(int replica) {
        return stableSeqs[replica];
    }

    void stop(int id) {
        processes.stopAndNotifyPeers(replicas.get(id), replicas.get(id)::crash);
    }

    void restart(int id) {
        stop(id);
        processes.startAndNotifyPeers(replicas.get(id));
    }

    long nowMillis() {
        return World.START_WALL_MILLIS + world.now() / 1_000;
    }

    Signer signer(String name) {
        return CharterCluster.signer(world.scheme(), name);
    }

    /** Sends one request in a separate session, and returns that session. It is sent again until it has a reply. */
    long submit(int client, String keyName, Bytes... operations) {
        long session = nowMillis() << 20 | requests.size();
        Request request = new Request(client, session, 1, 1, -1, List.of(operations));
        requests.put(
                session,
                new Sealer(world.clusterId(), NodeId.client(client), signer(keyName))
                        .seal(request)
                        .message());
        send(session);
        return session;
    }

    void send(long session) {
        Signed<Request> request = requests.get(session);
        send(request.statement().client(), request);
    }

    void send(int client, Message message) {
        int endpoint = endpoints.computeIfAbsent(
                client, id -> world.network().addEndpoint(new SendOnlyEndpoint(NodeId.client(id), "c" + id, false)));
        replicas.forEach(replica -> world.network().send(endpoint, replica.node(), message, 0));
    }

    long propose(Action action) {
        return administer(proposal(action));
    }

    /** Sends the operations of an organization's operator, which will share a batch. */
    long administer(AdminOperation... operations) {
        Bytes[] encoded = Stream.of(operations).map(AdminOperation::encode).toArray(Bytes[]::new);
        return submit(Administrators.FIRST_ID + 1, "b operator", encoded);
    }

    AdminOperation proposal(Action action) {
        Proposal proposal = new Proposal(
                genesis.clusterId(),
                genesis.charter().id(),
                requests.size() + 1L,
                nowMillis() + 3_600_000,
                List.of(action));
        List<Approval> approvals = Stream.of("b", "c", "d")
                .map(name -> proposal.approve(signer(name)))
                .toList();
        return new AdminOperation.SubmitProposal(new Proposal.Approved(proposal, approvals));
    }

    void enact(Action action) {
        require(await(propose(action)).outcome() == Outcome.EXECUTED, "a proposal fails: " + action);
    }

    JournalContents journal(int replica) {
        ReplicaNode node = replicas.get(replica);
        return JournalContents.read(node.journalDisk().entries(), node.config().era(), replica);
    }

    /** Merges the journals of all correct replicas, independently of the planner. */
    Map<Long, PreparedBatch> preparedBatches(long after, Era era) {
        Map<Long, PreparedBatch> batches = new TreeMap<>();
        CORRECT.forEach(id -> journal(id).batches().stream()
                .filter(each -> each.certificate().seq() > after
                        && Era.of(each.certificate().view()) == era.number())
                .forEach(each -> batches.merge(each.certificate().seq(), each, PreparedBatch::orHigherView)));
        return batches;
    }

    /** The encoding is part of the test, because replicas only ever see decoded files. */
    RepairFile approve(Repair repair, RepairFile data, String... organizations) {
        List<Approval> approvals = Stream.of(organizations)
                .map(this::signer)
                .map(signer -> new Approval(signer.publicKey(), signer.sign(repair.signingPayload())))
                .toList();
        return RepairFile.decode(new RepairFile(
                        new ApprovedRepair(repair, approvals),
                        data.base(),
                        data.batches(),
                        data.keptEntries(),
                        data.outcomes())
                .encode());
    }

    boolean offer(int replica, RepairFile file) {
        replicas.get(replica).offerRepair(file);
        restart(replica);
        return replicas.get(replica)
                .acceptedRepair()
                .filter(accepted -> accepted.equals(file))
                .isPresent();
    }

    CheckpointCertificate stableCheckpoint(List<Integer> sources) {
        return sources.stream()
                .map(id -> journal(id).stable())
                .max(Comparator.comparingLong(CheckpointCertificate::seq))
                .orElseThrow();
    }

    ReplyLeaf await(long session) {
        runUntil("a reply", () -> replies.containsKey(session));
        return replies.get(session);
    }

    void sleep(long millis) {
        long end = nowMillis() + millis;
        world.eventQueue().scheduleAfter(1_000 * millis, () -> {});
        runUntil("a time", () -> nowMillis() >= end);
    }

    void runUntil(String goal, BooleanSupplier isReached) {
        long deadline = world.now() + LIVENESS_BOUND_MICROS;
        while (!isReached.getAsBoolean()) {
            if (world.eventQueue().nextEventMicros() > deadline) {
                throw livenessViolation(goal);
            }
            if (world.now() >= nextResendMicros) {
                nextResendMicros = world.now() + RESEND_MICROS;
                requests.keySet().stream()
                        .filter(session -> !replies.containsKey(session))
                        .forEach(this::send);
            }
            world.eventQueue().runNextEvent();
            if (!violations.isEmpty()) {
                throw violations.get(0);
            }
        }
    }

    Violation livenessViolation(String goal) {
        List<String> states = replicas.stream()
                .map(node -> node.report()
                        .map(now -> now.status() + " in " + now.view() + " at " + now.lastExecuted() + "/"
                                + now.stableCheckpoint())
                        .orElse("down"))
                .toList();
        return new Violation("liveness", "the run waits in vain for " + goal + ": " + states);
    }

    PinnedJar jar(int version, String node) {
        return PinnedJar.of(SERVICE, version, () -> providers.apply(version, node));
    }

    StateMachine newMachine(String node) {
        return new Buggy().newMachine(node, true);
    }

    private final class Buggy implements Application {
        @Override
        public StateMachine newMachine(String node, boolean correct) {
            JarStore jars = JarStore.of();
            IntStream.rangeClosed(1, VERSION_MAX).forEach(version -> jars.add(jar(version, node)));
            return Services.of(providers.apply(2, node).create()).withJars(jars);
        }

        @Override
        public Call generateCall(long number) {
            throw new UnsupportedOperationException("the scenario submits all operations");
        }

        @Override
        public boolean isFastRead(long number) {
            return false;
        }

        @Override
        public Optional<Specification> specification() {
            return Optional.empty();
        }
    }
}
