package io.pbft.simulator.check;

import static io.pbft.replica.ledger.LedgerReader.await;

import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.ledger.LedgerFrontier;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.proof.ForkAnalysis;
import io.pbft.replica.ledger.proof.ForkAnalysis.Branch;
import io.pbft.replica.ledger.proof.ProofException;
import io.pbft.replica.ledger.proof.ProofFile;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Plays an auditor who runs {@code pbft ledger blame} on the ledgers of correct replicas, and on the heads that they
 * published earlier. It determines the expected results from the complete lists of entries and heads. Not thread-safe.
 */
public final class ForkCheck {
    private final World world;
    private final ClusterConfig genesis;
    private final ViolationCollector findings;

    /** The Byzantine replicas, and replicas that rejoin during the attack, when their peers can hide earlier votes. */
    private final Set<Integer> mayBeNamed;

    private final Set<CheckpointCertificate> earlierHeads = new LinkedHashSet<>();

    /** The entries under each root that was seen. Used only for lookups, so its order cannot affect a run. */
    private final Map<LedgerHead, List<LedgerEntry>> histories = new HashMap<>();

    public ForkCheck(World world, long attackStartMicros) {
        this.world = world;
        this.genesis = world.firstConfig();
        this.findings = new ViolationCollector(world::now);
        this.mayBeNamed = new TreeSet<>(world.options().faultyReplicas());
        for (NodeFault fault : world.options().faults()) {
            if (fault.kind() == NodeFault.Kind.LOSE_DISK
                    && fault.atMicros() < attackStartMicros
                    && !world.options().byzantineReplicas().containsKey(fault.targetId())) {
                mayBeNamed.remove(fault.targetId());
            }
        }
    }

    public ViolationCollector findings() {
        return findings;
    }

    public void audit(List<ReplicaNode> replicas) {
        List<Branch> copies = new ArrayList<>();
        Set<Branch> intact = new LinkedHashSet<>();
        for (ReplicaNode replica : replicas) {
            try {
                if (!world.options().byzantineReplicas().containsKey(replica.index())) {
                    Branch copy = Branch.of(replica.ledger().durableContent());
                    copies.add(copy);
                    Optional.of(copy).filter(this::readHistory).ifPresent(intact::add);
                }
            } catch (LedgerException e) {
                // The replica has no head yet, or it lacks entries.
            }
        }
        findings.markActiveIf(copies.size() > 1, Check.BLAME);
        for (int i = 0; i < copies.size(); i++) {
            Branch copy = copies.get(i);
            for (Branch other : copies.subList(0, i)) {
                compare(other, copy, intact.contains(other) && intact.contains(copy));
            }
            for (CheckpointCertificate head : earlierHeads) {
                // The copy cannot verify a head from the later eras of a different branch.
                boolean isComparable = size(head) <= size(copy.head()) && HeadFrames.era(head) == 0;
                compare(new Branch(head, copy.source(), false), copy, isComparable && intact.contains(copy));
            }
        }
        copies.forEach(copy -> earlierHeads.add(copy.head()));
    }

    private static long size(CheckpointCertificate head) {
        return HeadFrames.tree(head).size();
    }

    /** Returns whether the copy has all entries and transitions of its head, which a replica that changed sides lacks. */
    private boolean readHistory(Branch copy) {
        LedgerReader reader = new LedgerReader(copy.source());
        await(reader.verifiedHead(genesis, world.scheme()));
        List<LedgerEntry> entries = new ArrayList<>();
        LedgerFrontier frontier = LedgerFrontier.EMPTY;
        for (long index = 0; index < size(copy.head()); index++) {
            entries.add(await(reader.records(index, index + 1)).get(0).entry());
            frontier = frontier.append(entries.get(entries.size() - 1).leafHash());
        }
        histories.put(frontier.head(), entries);
        return frontier.head().equals(HeadFrames.tree(copy.head()));
    }

    private void compare(Branch a, Branch b, boolean mustSucceed) {
        String pair = "the ledger heads at sequence numbers " + a.head().seq() + " and "
                + b.head().seq();
        String sides = a.hasEntries() ? "two copies" : "head and copy";
        ForkAnalysis analysis;
        try {
            analysis = new ForkAnalysis(genesis, world.scheme(), a, b);
            if (analysis.fork().isPresent()) {
                verifyOffline(analysis);
            }
        } catch (ProofException | LedgerException e) {
            world.hitProbe("blame: " + sides + ", not comparable");
            if (mustSucceed) {
                findings.report(Check.BLAME, "cannot compare " + pair + ": " + e.getMessage());
            }
            return;
        }
        Set<Integer> named = new TreeSet<>();
        analysis.evidence().forEach(evidence -> named.add(evidence.accused().index()));
        Set<Integer> expected = signersOfTwoStates(a, b);
        if (!mayBeNamed.containsAll(named)) {
            findings.report(Check.BLAME, pair + " blame replicas " + named + ", including a correct replica");
        } else if (!named.containsAll(expected)) {
            findings.report(Check.BLAME, pair + " blame replicas " + named + ", but the evidence convicts " + expected);
        }
        boolean isProven = analysis.fork().isPresent();
        if (expected.isEmpty() ? haveForked(a.head(), b.head()).orElse(isProven) != isProven : !isProven) {
            findings.report(
                    Check.BLAME,
                    pair
                            + (isProven
                                    ? " are consistent, but a fork was reported"
                                    : " have forked, but there is no proof"));
        }
        world.hitProbe(
                "blame: " + sides + (!isProven ? ", no fork" : named.isEmpty() ? ", fork" : ", fork and culprits"));
    }

    private void verifyOffline(ForkAnalysis analysis) {
        try {
            ByteArrayOutputStream file = new ByteArrayOutputStream();
            analysis.writeFork(file);
            ProofFile.verify(genesis, world.scheme(), new ByteArrayInputStream(file.toByteArray()), Optional.empty());
        } catch (ProofException e) {
            findings.report(Check.BLAME, "the proof of a fork is invalid: " + e.getMessage());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Compares the entries up to the earlier head. Returns empty if no correct replica had the entries of a head. */
    private Optional<Boolean> haveForked(CheckpointCertificate a, CheckpointCertificate b) {
        long seq = Math.min(a.seq(), b.seq());
        return entriesUpTo(a, seq).flatMap(first -> entriesUpTo(b, seq).map(second -> !first.equals(second)));
    }

    private Optional<List<LedgerEntry>> entriesUpTo(CheckpointCertificate head, long seq) {
        return Optional.ofNullable(histories.get(HeadFrames.tree(head)))
                .map(all -> all.stream().filter(entry -> entry.seq() <= seq).toList());
    }

    private Set<Integer> signersOfTwoStates(Branch a, Branch b) {
        Set<Integer> signers = new TreeSet<>();
        List<CheckpointCertificate> others = allHeads(b);
        for (CheckpointCertificate first : allHeads(a)) {
            for (CheckpointCertificate second : others) {
                if (first.seq() == second.seq()
                        && HeadFrames.era(first) == HeadFrames.era(second)
                        && !first.state().equals(second.state())) {
                    signersOf(first).stream()
                            .filter(signersOf(second)::contains)
                            .forEach(signers::add);
                }
            }
        }
        return signers;
    }

    private static List<Integer> signersOf(CheckpointCertificate head) {
        return head.proof().stream().map(vote -> vote.statement().replica()).toList();
    }

    /** Returns the heads of the first segment, which is enough for the length of a simulation. */
    private static List<CheckpointCertificate> allHeads(Branch branch) {
        return branch.hasEntries() ? await(new LedgerReader(branch.source()).heads(0)) : List.of(branch.head());
    }
}
