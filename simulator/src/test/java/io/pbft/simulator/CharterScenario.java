package io.pbft.simulator;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.core.Effect;
import io.pbft.simulator.CharterCluster.Submission;
import io.pbft.simulator.CharterCluster.Violation;
import io.pbft.simulator.node.NodeKey;
import io.pbft.simulator.summary.RequestedFault;
import io.pbft.simulator.summary.RequestedFaults;
import io.pbft.simulator.world.SplitMix64;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Lets the organizations a to d admit e and expel a, whose replica and recovery agent are hostile. Between these steps,
 * they submit valid and invalid proposals in a seeded order, and {@link CharterModel} predicts the results.
 */
public final class CharterScenario {
    private static final long VALID_MILLIS = 3_600_000;
    static final int OPERATOR = Administrators.FIRST_ID + 1;
    private static final int POLLS_MAX = 600;

    private final Random random;
    private final CharterCluster cluster;
    private final CharterModel model;
    private final Map<PublicKey, Signer> signers = new HashMap<>();
    private final Map<Submission, Proposal.Approved> proposals = new HashMap<>();
    private final GrantSteps grants;
    private long nonce;

    private CharterScenario(long seed) {
        random = new Random(SplitMix64.mix(seed, 1));
        cluster = new CharterCluster(seed, random);
        model = new CharterModel(cluster.genesis);
        grants = new GrantSteps(this, cluster, model);
        List.of("a", "b", "c", "d", "e").forEach(this::key);
    }

    /** Returns the first violation as {@code CHECK: TEXT}, or an empty string if the run passed. */
    public static String firstViolation(long seed) {
        return firstViolation(seed, new ArrayList<>());
    }

    /** @param faults receives the Byzantine behavior of a run that has passed */
    static String firstViolation(long seed, List<RequestedFault> faults) {
        try {
            CharterScenario scenario = new CharterScenario(seed);
            scenario.run();
            faults.addAll(RequestedFaults.of(scenario.cluster.world));
            return "";
        } catch (Violation violation) {
            return violation.getMessage();
        }
    }

    /** Returns the trace hash of a run that must pass. */
    static long traceHash(long seed) {
        CharterScenario scenario = new CharterScenario(seed);
        scenario.run();
        return scenario.cluster.world.trace().hash();
    }

    private void run() {
        Stream<Action> agents =
                IntStream.range(0, 4).mapToObj(id -> new Action.SetRecoveryAgent(id, key("agent " + id)));
        enact(Stream.concat(Stream.of(new Action.SetRecovery(1, 0)), agents).toArray(Action[]::new));
        enact(addClient("a", key("client 0")), addClient("b", key("client 1")), addClient("c", key("client 2")));
        PermissionSteps permissions = new PermissionSteps(this, cluster, model);
        List<Runnable> steps = new ArrayList<>(List.<Runnable>of(
                this::submitBadApprovals,
                this::replayAndExpire,
                this::compete,
                this::reuseKeys,
                this::revokeAlone,
                grants::exceedPermissions,
                grants::exceedLimits,
                grants::exceedOperations,
                permissions::exceedPrefixes,
                permissions::exceedOperations,
                this::approveAsAdministrators,
                this::abuseRecoveryKey,
                this::forgeProofs,
                () -> renew(random.nextInt(4))));
        Collections.shuffle(steps, random);
        steps.forEach(Runnable::run);
        admit();
        grants.beforeExpulsion();
        expel();
        submitBadApprovals();
        readmit();
        grants.afterReadmission();
        new SuccessorCheck(cluster, model, cluster.backUp(() -> checkCaller(1, "client 1"))).run(random);
    }

    private void submitBadApprovals() {
        Proposal proposal = propose(random.nextBoolean() ? new Action.SetThreshold(1) : addClient("b", newKey()));
        List<Signer> tooFew = approvers(model.threshold - 1);
        decide(approve(proposal, tooFew));
        for (Signer extra : List.of(tooFew.get(0), signer("stranger"), signer("b operator"))) {
            decide(approve(
                    proposal, Stream.concat(tooFew.stream(), Stream.of(extra)).toList()));
        }
        decide(approve(new Proposal(Digest.ZERO, model.charterId, 0, proposal.expiresMillis(), proposal.actions())));
    }

    private void replayAndExpire() {
        Proposal proposal = propose(new Action.SetQuota(1, 1 << 20));
        decide(approve(proposal));
        decide(approve(proposal));
        decide(approve(propose(-1_000, addClient("b", newKey()))));
    }

    private void compete() {
        Proposal.Approved stale = approve(propose(addClient("b", newKey())));
        decide(approve(propose(new Action.SetThreshold(2))), approve(propose(rotateApprovalKey("d", newKey()))));
        decide(approve(stale.proposal()));
    }

    private void reuseKeys() {
        PublicKey retired = model.organizations.get("c").approval();
        enact(rotateApprovalKey("c", newKey()));
        enact(rotateApprovalKey("c", retired));
        enact(rotateApprovalKey("c", key("client 0")));
        enact(addClient("b", retired));
        List<Signer> others = approvers(model.threshold - 1);
        Proposal proposal = propose(new Action.SetThreshold(1));
        decide(approve(
                proposal,
                Stream.concat(others.stream(), Stream.of(signers.get(retired))).toList()));
    }

    private void revokeAlone() {
        for (List<String> signerAndOwner : List.of(List.of("a", "c"), List.of("a", "a"), List.of("c", "c"))) {
            Signer signer =
                    signers.get(model.organizations.get(signerAndOwner.get(0)).approval());
            decide(approve(propose(new Action.RevokeClient(2, signerAndOwner.get(1))), List.of(signer)));
        }
    }

    private void approveAsAdministrators() {
        Registration client = new Registration(model.clientCount, newKey(), "", Rights.ALL, true, 0);
        Change change = new Change(client, cluster.nowMillis() + VALID_MILLIS);
        AdminOperation operation = new AdminOperation.ChangeRegistration(change.approve(clusterId(), operators()));
        require(!isDone(operate(OPERATOR, operation)), "operators register a client without a proposal");
        checkState();
    }

    private void abuseRecoveryKey() {
        PublicKey key = newKey();
        Plan.Approved rewritten = rewriteCharter(renewal(0, key), key);
        require(!isDone(submitRenewal(0, rewritten)), "a renewal changes the charter");
        Plan claim = renewal(0, cluster.newcomerKey.publicKey());
        Plan.Approved unproven = claim.approve(clusterId(), List.of(signer("agent 0"), signers.get(key)));
        require(!isDone(submitRenewal(0, unproven)), "an agent claims the published key of a newcomer");
        checkState();
    }

    private Plan.Approved rewriteCharter(Plan renewal, PublicKey key) {
        Charter forged = new Charter(model.charterId, 1, renewal.charter().organizations());
        return renewal.withCharter(forged).approve(clusterId(), List.of(signer("agent 0"), signers.get(key)));
    }

    private void forgeProofs() {
        PublicKey key = newKey();
        Plan.Approved rewritten = rewriteCharter(renewal(0, key), key);
        EraConfig era = EraConfig.of(cluster.proven());
        Plan genuine = era.apply(approve(propose(new Action.SetThreshold(4))), cluster.nowMillis());
        Plan unapproved = era.apply(approve(propose(new Action.SetThreshold(1)), approvers(1)), cluster.nowMillis());
        Plan altered = new Plan(
                genuine.era(),
                genuine.replicas(),
                genuine.parameters(),
                genuine.firstPrimary(),
                genuine.validUntilMillis(),
                genuine.recovery(),
                unapproved.charter(),
                genuine.proposal());
        Plan withoutProposal = genuine.withCharter(unapproved.charter());
        require(follows(new Plan.Approved(genuine, List.of())), "a client rejects an approved plan");
        require(!follows(new Plan.Approved(unapproved, List.of())), "a client follows an unapproved proposal");
        require(
                !follows(new Plan.Approved(altered, List.of())),
                "a client follows a plan that its proposal does not yield");
        require(
                !follows(withoutProposal.approve(clusterId(), operators())),
                "a client follows a plan of the operators");
        require(!follows(rewritten), "a client follows a renewal that changes the charter");
    }

    private boolean follows(Plan.Approved plan) {
        return cluster.proven(cluster.forge(plan)).era().number() == plan.plan().era();
    }

    /** The first admission expires while it waits for its learner. The second outlasts a renewal. */
    private void admit() {
        Action[] admission = CharterCluster.descriptor(cluster.world.scheme(), 4, cluster.newcomerKey.publicKey())
                .admission(cluster.proven())
                .toArray(Action[]::new);
        Proposal expiring = propose(1_000, admission);
        decide(approve(expiring));
        cluster.sleepUntil(expiring.expiresMillis() + 500);
        checkState();
        enact(admission);
        renew(0);
        cluster.startNewcomer();
        model.onLearnerStarted();
        checkState();
    }

    /** The target sets a timer, and then races the expulsion with a renewal. */
    private void expel() {
        Duration delay = Duration.ofSeconds(20);
        long earliestMillis = cluster.nowMillis() + delay.toMillis();
        for (int client : List.of(0, 1)) {
            Timer.Set timer = new Timer.Set("timer", delay, Bytes.utf8("timer " + client));
            cluster.await(cluster.submit(client, signer("client " + client), Timer.SERVICE.encode(timer)));
        }
        Signer expelled = signers.get(model.organizations.get("a").approval());
        startRenewal(0);
        decide(approve(propose(new Action.Expel("a"))));
        boolean isExpelledInTime = cluster.nowMillis() < earliestMillis;
        List<Submission> ignored = List.of(
                cluster.submit(0, signer("client 0"), Bytes.utf8("expelled")),
                cluster.submit(
                        Administrators.FIRST_ID, signer("a operator"), new AdminOperation.ReadEraStatus().encode()));
        Stream<Signer> approvers = Stream.concat(approvers(model.threshold - 1).stream(), Stream.of(expelled));
        decide(approve(propose(new Action.SetThreshold(1)), approvers.toList()));
        cluster.runUntil("the timer of a remaining client", () -> cluster.applied.contains(Bytes.utf8("timer 1")));
        require(ignored.stream().allMatch(each -> cluster.replyTo(each).isEmpty()), "an expelled key is served");
        require(
                !isExpelledInTime || !cluster.applied.contains(Bytes.utf8("timer 0")),
                "the timer of an expelled client fires");
    }

    /** Admits the expelled name again, while the service's view of the organizations is compared with the model. */
    private void readmit() {
        Proposal.Approved admission = approve(propose(new Action.Admit("a", newKey(), newKey())));
        checkCaller(1, "client 1");
        require(isDone(operate(OPERATOR, new AdminOperation.SubmitProposal(admission))), "an admission is rejected");
        model.submit(admission, cluster.nowMillis());
        // The next era has not started yet.
        checkCaller(1, "client 1");
        checkState();
        enact(addClient("a", key("newcomer")));
        checkCaller(model.clients.lastKey(), "newcomer");
        enact(new Action.RestoreIdentity("a.3"));
        if (random.nextBoolean()) {
            enact(new Action.RestoreIdentity("a"));
        }
        checkCaller(model.clients.lastKey(), "newcomer");
    }

    private void checkCaller(int client, String keyName) {
        String seen = reply(cluster.submit(client, signer(keyName), Bytes.utf8("caller")))
                .result()
                .toUtf8();
        require(seen.equals(model.describeCaller(client)), "the service sees " + seen + " for client " + client);
    }

    private void renew(int replica) {
        require(isDone(startRenewal(replica)), "a valid renewal is rejected");
        checkState();
    }

    private Submission startRenewal(int replica) {
        NodeKey key = cluster.world.newKey(NodeId.replica(replica));
        Plan plan = renewal(replica, key.publicKey());
        cluster.awaitCurrentEra(replica).stageNextEraKey(key);
        return submitRenewal(replica, plan.approve(clusterId(), List.of(signer("agent " + replica), key.signer())));
    }

    /** Waits until the rate limit allows the replica's next renewal, and returns its plan. */
    private Plan renewal(int replica, PublicKey key) {
        Plan current = cluster.links.lastEntry().getValue().plan().plan();
        cluster.sleepUntil(current.recovery()
                        .nextRenewalMillis(current.recovery().agent(replica).orElseThrow())
                + 500);
        return KeyRenewal.buildPlan(current, replica, key, replica == 1 ? 2 : 1, cluster.nowMillis());
    }

    private Submission submitRenewal(int replica, Plan.Approved plan) {
        Bytes operation = new AdminOperation.AdoptPlan(plan).encode();
        return cluster.submit(RecoveryAgentIds.clientId(replica), signer("agent " + replica), operation);
    }

    void enact(Action... actions) {
        decide(approve(propose(actions)));
    }

    /** Submits the proposals at the same time, and compares their verdicts and effects with the model. */
    void decide(Proposal.Approved... competing) {
        Submission[] submissions = new Submission[competing.length];
        for (int i = 0; i < competing.length; i++) {
            submissions[i] = operate(OPERATOR + i, new AdminOperation.SubmitProposal(competing[i]));
            proposals.put(submissions[i], competing[i]);
        }
        for (Submission submission : cluster.await(submissions)) {
            Proposal.Approved approved = proposals.remove(submission);
            boolean isValid = model.submit(approved, reply(submission).timeMillis());
            require(
                    isValid == isDone(submission),
                    (isValid ? "a valid " : "an invalid ")
                            + approved.proposal().actions().get(0).getClass().getSimpleName()
                            + " with " + approved.approvals().size() + " approvals gets "
                            + AdminResult.decode(reply(submission).result()));
        }
        checkState();
    }

    /** Waits until no era is pending, and compares the charter and the accepted keys with the model. */
    void checkState() {
        for (int poll = 0; poll < POLLS_MAX; poll++) {
            Effect.UnsignedReply reply = reply(operate(OPERATOR, new AdminOperation.ReadEraStatus()));
            AdminResult.EraStatus status = (AdminResult.EraStatus) AdminResult.decode(reply.result());
            model.onTime(reply.timeMillis());
            Charter charter = status.plan().map(plan -> plan.plan().charter()).orElse(cluster.genesis.charter());
            if (status.boundary() == 0 && charter.id().equals(model.charterId)) {
                require(model.matches(charter), "the charter is not the approved one");
                require(
                        model.matches(cluster.proven().charter()),
                        "a client with the genesis does not reach the charter");
                require(
                        cluster.acceptedKeys().equals(model.activeKeys()),
                        "the accepted keys are not the approved ones");
                return;
            }
            cluster.sleepUntil(cluster.nowMillis() + 100);
        }
        throw new Violation("liveness", "an accepted proposal does not take effect");
    }

    Submission operate(int operator, AdminOperation operation) {
        String name = Character.toString('a' + operator - Administrators.FIRST_ID);
        return cluster.submit(operator, signer(name + " operator"), operation.encode());
    }

    Effect.UnsignedReply reply(Submission submission) {
        cluster.await(submission);
        Effect.UnsignedReply reply = cluster.replyTo(submission).orElseThrow();
        require(!reply.result().isEmpty(), "an operation has no result: " + reply);
        return reply;
    }

    private boolean isDone(Submission submission) {
        return ((AdminResult.ChangeResult) AdminResult.decode(reply(submission).result())).verdict()
                == AdminResult.Verdict.DONE;
    }

    Proposal propose(Action... actions) {
        return propose(VALID_MILLIS, actions);
    }

    private Proposal propose(long validMillis, Action... actions) {
        return new Proposal(clusterId(), model.charterId, ++nonce, cluster.nowMillis() + validMillis, List.of(actions));
    }

    private Proposal.Approved approve(Proposal proposal) {
        return approve(proposal, approvers(model.threshold));
    }

    static Proposal.Approved approve(Proposal proposal, List<Signer> approvers) {
        return new Proposal.Approved(
                proposal, approvers.stream().map(proposal::approve).toList());
    }

    private List<Signer> approvers(int count) {
        List<CharterModel.Keys> all = new ArrayList<>(model.organizations.values());
        Collections.shuffle(all, random);
        return all.stream()
                .limit(count)
                .map(keys -> signers.get(keys.approval()))
                .toList();
    }

    private List<Signer> operators() {
        return model.organizations.keySet().stream()
                .map(name -> signer(name + " operator"))
                .toList();
    }

    private Action rotateApprovalKey(String name, PublicKey key) {
        return new Action.SetKeys(name, key, key(name + " operator"));
    }

    private static Action addClient(String owner, PublicKey key) {
        return new Action.AddClient(new ClientRecord(key, "", owner, Rights.ALL), 0);
    }

    private Digest clusterId() {
        return cluster.genesis.clusterId();
    }

    PublicKey newKey() {
        return key("key " + ++nonce);
    }

    private PublicKey key(String name) {
        return signer(name).publicKey();
    }

    Signer signer(PublicKey key) {
        return signers.get(key);
    }

    private Signer signer(String name) {
        Signer signer = CharterCluster.signer(cluster.world.scheme(), name);
        signers.put(signer.publicKey(), signer);
        return signer;
    }

    static void require(boolean holds, String otherwise) {
        if (!holds) {
            throw new Violation("charter", otherwise);
        }
    }
}
