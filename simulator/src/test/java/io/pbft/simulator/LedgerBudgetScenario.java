package io.pbft.simulator;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.LedgerBudget;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.core.Effect;
import io.pbft.replica.driver.ReplayDriver;
import io.pbft.simulator.CharterCluster.Submission;
import io.pbft.simulator.CharterCluster.Violation;
import io.pbft.simulator.summary.RequestedFaults;
import io.pbft.simulator.world.SplitMix64;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Lets the organization a flood the ledger with its clients and its Byzantine replica, which starts as the primary. The run
 * checks the ledger's growth, that b and all operators are still served, and that a replay reaches the replicas' states.
 */
public final class LedgerBudgetScenario {
    private static final long BUDGET = LedgerBudget.BYTES_PER_DAY_MIN;
    private static final int LARGE_BYTES = 200 << 10;
    private static final int VICTIM = 2;
    private static final List<String> BEHAVIOURS = List.of("own-keys", "old-requests", "replay", "equivocate");

    private final Random random;
    private final CharterCluster cluster;

    private LedgerBudgetScenario(long seed) {
        random = new Random(SplitMix64.mix(seed, 1));
        String behaviour = BEHAVIOURS.get(Math.floorMod(seed, BEHAVIOURS.size()));
        cluster = new CharterCluster(seed, random, "--parameters ledger=1 --byzantine 0=" + behaviour + "@3s..600s");
    }

    /** Returns the first violation as {@code CHECK: TEXT}, or an empty string if the run passed. */
    public static String firstViolation(long seed) {
        try {
            new LedgerBudgetScenario(seed).run();
            return "";
        } catch (Violation violation) {
            return violation.getMessage();
        }
    }

    private void run() {
        long startSeq = enact(
                addClient(0, "a"), addClient(1, "a"), addClient(VICTIM, "b"), new Action.SetLedgerBudget("", BUDGET));
        long startMillis = cluster.nowMillis();
        pause(2_900);
        // This request is beyond its session's window, so it is never settled and a replica can have it ordered again.
        Submission rejected = submit(VICTIM, 1L << 40, LARGE_BYTES);
        cluster.await(rejected);
        for (int round = 0; round < 16; round++) {
            cluster.forward(submit(round % 2, random.nextBoolean() ? 1 : 1L << 40, LARGE_BYTES));
            cluster.forward(rejected);
            pause(random.nextInt(300));
            cluster.await(submit(VICTIM, 1, 100));
        }
        Submission deferred = submit(0, 1, 100);
        cluster.forward(deferred);
        // The ledger's last entries get a checkpoint within this time, with no later entry that would hide a change.
        pause(10_000);
        checkGrowth(startSeq, cluster.nowMillis() - startMillis);
        require(cluster.replyTo(deferred).isEmpty(), "a request beyond the budget has a reply");
        enact(new Action.SetLedgerBudget("a", 2 * BUDGET));
        cluster.await(deferred);
        require(cluster.replyTo(deferred).orElseThrow().outcome() == Outcome.EXECUTED, "a deferred request fails");
        checkReplay();
        RequestedFaults.of(cluster.world).stream()
                .filter(fault -> fault.option().startsWith("--byzantine"))
                .forEach(fault -> require(fault.acted(), fault.describe()));
    }

    private void checkGrowth(long startSeq, long millis) {
        Set<Digest> recorded = new HashSet<>();
        WireWriter flood = new WireWriter();
        for (Effect.AppendLedger entry : cluster.ledger.tailMap(startSeq, false).values()) {
            require(!entry.batch().requests().isEmpty(), "the ledger has an empty entry");
            for (int i = 0; i < entry.batch().requests().size(); i++) {
                Request request = entry.batch().requests().get(i).statement();
                require(
                        entry.batch()
                                .keys()
                                .get(i)
                                .equals(key("client " + request.client()).publicKey()),
                        "the ledger has a request that no organization pays for");
                require(recorded.add(request.digest()), "the ledger has a request twice");
                if (request.client() != VICTIM) {
                    request.put(flood);
                }
            }
        }
        long allowed = BUDGET + BUDGET * millis / Duration.ofDays(1).toMillis() + LARGE_BYTES;
        require(flood.size() <= allowed, "a has added " + flood.size() + " bytes, but may add only " + allowed);
    }

    private void checkReplay() {
        Deque<Runnable> writes = new ArrayDeque<>();
        MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk(), writes::add);
        ReplayDriver replay = new ReplayDriver(cluster.genesis, cluster.genesis, store, cluster.newMachine());
        for (long seq = 1; seq <= cluster.checkpoints.lastKey(); seq++) {
            Optional<Effect.AppendLedger> entry = Optional.ofNullable(cluster.ledger.get(seq));
            Batch batch = entry.map(Effect.AppendLedger::batch).orElse(Batch.NULL);
            require(
                    replay.execute(batch.digest(), batch).equals(entry.map(Effect.AppendLedger::entry)),
                    "a replay has a different entry at " + seq);
            while (!writes.isEmpty()) {
                writes.remove().run();
            }
            require(
                    store.durableSeq() != seq || store.durableRoot().equals(cluster.checkpoints.get(seq)),
                    "a replay has a different state at " + seq);
        }
    }

    /** Submits a proposal as the operator of a, and returns its sequence number. */
    private long enact(Action... actions) {
        Proposal proposal = new Proposal(
                cluster.genesis.clusterId(),
                cluster.genesis.charter().id(),
                0,
                cluster.nowMillis() + 3_600_000,
                List.of(actions));
        List<Approval> approvals = Stream.of("b", "c", "d")
                .map(name -> proposal.approve(key(name)))
                .toList();
        Submission submission = cluster.submit(
                Administrators.FIRST_ID,
                key("a operator"),
                new AdminOperation.SubmitProposal(new Proposal.Approved(proposal, approvals)).encode());
        cluster.await(submission);
        return cluster.replyTo(submission).orElseThrow().seq();
    }

    private Action addClient(int id, String owner) {
        return new Action.AddClient(new ClientRecord(key("client " + id).publicKey(), "", owner, Rights.ALL), 0);
    }

    private Submission submit(int client, long number, int bytes) {
        return cluster.submit(client, key("client " + client), number, Bytes.utf8("x".repeat(bytes)));
    }

    private Signer key(String name) {
        return CharterCluster.signer(cluster.world.scheme(), name);
    }

    private void pause(int millis) {
        cluster.sleepUntil(cluster.nowMillis() + millis);
    }

    private static void require(boolean condition, String violation) {
        if (!condition) {
            throw new Violation("ledger", violation);
        }
    }
}
