package io.pbft.simulator;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.message.client.LogBinding;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.replicated.SystemEntry;
import io.pbft.simulator.CharterCluster.Submission;
import io.pbft.simulator.CharterCluster.Violation;
import io.pbft.simulator.world.SplitMix64;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;

/**
 * Lets three logs and an ordinary process of one client compete, while the feature level rises, replicas crash and the first
 * primary is Byzantine. The checker follows the ledger's order with its own model (rule: one log per client).
 */
public final class LogBindingScenario {
    private static final List<String> BEHAVIOURS = List.of("old-requests", "replay", "equivocate");

    /** @param replaced the binding that a takeover names, or null for an operation of the service */
    private record Sent(Submission submission, long log, Bytes operation, LogBinding replaced) {}

    private final Random random;
    private final CharterCluster cluster;
    private final Map<Long, Sent> uncheckedByEpoch = new HashMap<>();

    /** Every binding that the model has had. */
    private final List<LogBinding> bindings = new ArrayList<>(List.of(LogBinding.NONE));

    private int sentCount;
    private int refusals;

    private LogBindingScenario(long seed) {
        random = new Random(SplitMix64.mix(seed, 4));
        String behaviour = BEHAVIOURS.get(Math.floorMod(seed, BEHAVIOURS.size()));
        cluster = new CharterCluster(
                seed,
                random,
                "--feature-level 7 --parameters ledger=1,checkpointInterval=4,window=16 --byzantine 0=" + behaviour);
    }

    /** Returns the first violation as {@code CHECK: TEXT}, or an empty string if the run passed. */
    public static String firstViolation(long seed) {
        try {
            new LogBindingScenario(seed).run();
            return "";
        } catch (Violation violation) {
            return violation.getMessage();
        }
    }

    private void run() {
        enact(new Action.AddClient(new ClientRecord(key("client").publicKey(), "", "b", Rights.ALL), 0));
        for (int round = 0; round < 3; round++) {
            compete(false);
        }
        enact(new Action.ActivateService(FeatureLevel.SERVICE, 7, 8));
        for (int round = 0; round < 40; round++) {
            compete(true);
        }
        require(refusals > 0 && bindings.size() > 2, "the run has no refusal or no takeover");
        require(storedBindings().equals(List.of(bindings.getLast().encode())), "a checkpoint lacks the binding");
        enact(new Action.RevokeClient(0, "b"));
        require(storedBindings().isEmpty(), "a revoked client keeps its binding");
    }

    private List<Bytes> storedBindings() {
        return cluster.backUp(() -> administer(new AdminOperation.ReadEraStatus())).stream()
                .filter(entry -> SystemEntry.LOG_BINDING.matches(entry.key()))
                .map(entry -> entry.value())
                .toList();
    }

    /** Sends concurrent requests, so that a takeover often shares a batch with operations of both logs. */
    private void compete(boolean isActive) {
        Submission[] all = Stream.generate(() -> send(isActive)).limit(4).toArray(Submission[]::new);
        cluster.await(all);
        for (Effect.AppendLedger entry : cluster.ledger.values()) {
            entry.batch().requests().forEach(signed -> {
                Request request = signed.statement();
                Sent sent = request.client() == 0 ? uncheckedByEpoch.remove(request.epoch()) : null;
                if (sent != null) {
                    check(sent, !isActive || isAllowed(sent));
                }
            });
        }
        require(uncheckedByEpoch.isEmpty(), "the ledger lacks an answered request");
    }

    private Submission send(boolean mayTakeOver) {
        long log = random.nextInt(4);
        LogBinding named = random.nextBoolean() ? bindings.getLast() : bindings.get(random.nextInt(bindings.size()));
        LogBinding replaced = mayTakeOver && random.nextInt(3) == 0 ? named : null;
        Bytes operation = replaced == null ? Bytes.utf8("write " + sentCount++) : replaced.encode();
        Submission submission = cluster.submit(0, key("client"), LogBinding.firstNumber(log), operation);
        uncheckedByEpoch.put(submission.epoch(), new Sent(submission, log, operation, replaced));
        return submission;
    }

    private boolean isAllowed(Sent sent) {
        LogBinding current = bindings.getLast();
        if (sent.log() == LogBinding.NO_LOG) {
            return sent.replaced() == null;
        }
        boolean binds =
                sent.replaced() == null ? bindings.size() == 1 : sent.replaced().equals(current);
        if (binds && sent.log() != current.log()) {
            bindings.add(new LogBinding(sent.log(), bindings.size()));
        }
        return bindings.getLast().log() == sent.log();
    }

    private void check(Sent sent, boolean allowed) {
        Effect.UnsignedReply reply = cluster.replyTo(sent.submission()).orElseThrow();
        boolean ran = cluster.applied.contains(sent.operation());
        refusals += allowed ? 0 : 1;
        require(
                reply.outcome() == (allowed ? Outcome.EXECUTED : Outcome.FAILED)
                        && ran == (allowed && sent.replaced() == null),
                (sent.replaced() == null ? "an operation" : "a takeover") + " of log " + sent.log() + " is "
                        + reply.outcome() + " at sequence number " + reply.seq() + ", where the binding is "
                        + bindings.getLast().name());
    }

    private void enact(Action action) {
        Proposal proposal = new Proposal(
                cluster.genesis.clusterId(),
                cluster.genesis.charter().id(),
                0,
                cluster.nowMillis() + 3_600_000,
                List.of(action));
        List<Approval> approvals = Stream.of("b", "c", "d")
                .map(name -> proposal.approve(key(name)))
                .toList();
        administer(new AdminOperation.SubmitProposal(new Proposal.Approved(proposal, approvals)));
    }

    private void administer(AdminOperation operation) {
        cluster.await(cluster.submit(Administrators.FIRST_ID + 1, key("b operator"), operation.encode()));
    }

    private Signer key(String name) {
        return CharterCluster.signer(cluster.world.scheme(), name);
    }

    private static void require(boolean condition, String violation) {
        if (!condition) {
            throw new Violation("binding", violation);
        }
    }
}
