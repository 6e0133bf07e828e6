package io.pbft.replica.ledger.proof;

import static io.pbft.replica.ledger.LedgerReader.await;
import static io.pbft.replica.ledger.proof.ProofException.require;

import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.proof.Equivocation;
import io.pbft.protocol.proof.EraProofChain.ProofResponse;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.StoredHeads;
import io.pbft.replica.ledger.Subtree;
import io.pbft.replica.ledger.proof.LedgerProof.EntryPath;
import io.pbft.replica.ledger.proof.LedgerProof.Fork;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * Compares two untrusted copies of a ledger, proves a fork between them, and finds evidence against replicas.
 *
 * <p>A replica is named only for two different CHECKPOINTs with one sequence number, signed with its key of one era. A
 * correct replica journals a CHECKPOINT before it sends it, and never signs that number again, even after a rollback or
 * a state transfer. Signatures on inconsistent heads with different numbers are no evidence, because a state transfer
 * can move a correct replica to the other branch.
 */
public final class ForkAnalysis {
    /**
     * One side of the comparison.
     *
     * @param source the copy that supplies the era transition proofs
     * @param hasEntries whether that copy also has the entries and the earlier heads of this branch
     */
    public record Branch(CheckpointCertificate head, LedgerSource source, boolean hasEntries) {
        public static Branch of(LedgerSource source) {
            return new Branch(new LedgerProver(source).head(), source, true);
        }

        private Branch at(CheckpointCertificate other) {
            return new Branch(other, source, hasEntries);
        }

        private long size() {
            return HeadFrames.tree(head).size();
        }
    }

    private final ClusterConfig genesis;
    private final SignatureScheme scheme;
    private final Branch firstBranch;
    private final SortedMap<Integer, Equivocation> evidence = new TreeMap<>();
    private final Optional<Fork> fork;

    /** The branches at the heads of the fork. The first one does not have fewer entries than the second. */
    private List<Branch> forked = List.of();

    /** The era of the most recently compared heads. */
    private ClusterConfig config;

    /**
     * Compares the branches. It reads all their heads, but only a logarithmic number of hashes.
     *
     * @throws ProofException if a branch is not certified, or if the branches cannot be compared
     * @throws io.pbft.replica.ledger.LedgerException if a copy lacks necessary data
     */
    public ForkAnalysis(ClusterConfig genesis, SignatureScheme scheme, Branch a, Branch b) {
        this.genesis = genesis;
        this.scheme = scheme;
        this.config = genesis;
        this.firstBranch = a;
        for (Branch branch : List.of(a, b)) {
            ProofFile.requireCertified(branch.head(), eraOf(branch, genesis), scheme);
        }
        compareHeads(a, b);
        if (forked.isEmpty()) {
            forked = longerFirst(a, b);
        }
        fork = proveFork(forked.get(0), forked.get(1));
    }

    /** Returns the proof of the fork, or empty if one branch is a prefix of the other. */
    public Optional<Fork> fork() {
        return fork;
    }

    /** Returns one piece of evidence for each replica that can be named, in the order of their IDs. */
    public List<Equivocation> evidence() {
        return List.copyOf(evidence.values());
    }

    /** Returns the number of leading entries whose stored hashes are equal in two copies. This is not verified. */
    public static long commonEntries(Branch a, Branch b) {
        long size = Math.min(a.size(), b.size());
        long common = 0;
        for (int level = Long.SIZE - 2; level >= 0; level--) {
            List<Subtree> next = List.of(new Subtree(level, common >> level));
            if (size - common >= 1L << level
                    && await(new LedgerReader(a.source()).hashes(next))
                            .equals(await(new LedgerReader(b.source()).hashes(next)))) {
                common += 1L << level;
            }
        }
        return common;
    }

    /** Writes the {@link #fork} as a {@link ProofFile}. */
    public void writeFork(OutputStream out) throws IOException {
        ProofFile.writeContent(fork.orElseThrow(), out);
        for (Branch branch : forked) {
            ProofFile.writeHistory(history(branch, HeadFrames.era(branch.head())), out);
        }
    }

    /** Writes the paged history that leads to {@code era}. Evidence is from an era that both branches share. */
    public void writeHistory(long era, OutputStream out) throws IOException {
        ProofFile.writeHistory(history(firstBranch, era), out);
    }

    private Iterable<ProofResponse> history(Branch branch, long era) {
        return new LedgerProver(branch.source()).history(genesis.era().number(), era);
    }

    private ClusterConfig eraOf(Branch branch, ClusterConfig known) {
        return await(new LedgerReader(branch.source()).newestEra(known, scheme, HeadFrames.era(branch.head())));
    }

    private static List<Branch> longerFirst(Branch a, Branch b) {
        return a.size() >= b.size() ? List.of(a, b) : List.of(b, a);
    }

    private static Optional<Fork> proveFork(Branch longer, Branch shorter) {
        Optional<EntryPath> next = Optional.empty();
        if (longer.size() > shorter.size() && !Fork.contradict(longer.head(), shorter.head())) {
            require(
                    longer.hasEntries(),
                    "the head at sequence number " + longer.head().seq()
                            + " has more entries than the other side. Pass a ledger that has those entries");
            next = Optional.of(new LedgerProver(longer.source()).entryPath(shorter.size(), longer.head()));
        }
        return Fork.isFork(longer.head(), shorter.head(), next)
                ? Optional.of(new Fork(longer.head(), shorter.head(), next))
                : Optional.empty();
    }

    /**
     * Compares all certificates of one branch with all of the other. The stored heads are merged separately, because they
     * are unverified, and a misplaced head could hide the certificates that a copy cannot withhold.
     */
    private void compareHeads(Branch a, Branch b) {
        for (Iterable<CheckpointCertificate> left : List.of(storedHeads(a, b), boundariesAndHead(a))) {
            for (Iterable<CheckpointCertificate> right : List.of(storedHeads(b, a), boundariesAndHead(b))) {
                config = genesis;
                merge(a, left.iterator(), b, right.iterator());
            }
        }
    }

    private void merge(
            Branch a, Iterator<CheckpointCertificate> left, Branch b, Iterator<CheckpointCertificate> right) {
        CheckpointCertificate x = next(left);
        CheckpointCertificate y = next(right);
        while (x != null && y != null) {
            long order = x.seq() - y.seq();
            if (order == 0 && Fork.contradict(x, y) && HeadFrames.era(x) <= HeadFrames.era(a.head())) {
                onConflict(a.at(x), b.at(y));
            }
            x = order <= 0 ? next(left) : x;
            y = order >= 0 ? next(right) : y;
        }
    }

    private static @Nullable CheckpointCertificate next(Iterator<CheckpointCertificate> heads) {
        return heads.hasNext() ? heads.next() : null;
    }

    /** Reads one segment at a time. A forged head may claim any size, but no head has more entries than its number. */
    private static Iterable<CheckpointCertificate> storedHeads(Branch branch, Branch other) {
        long entries =
                branch.hasEntries() ? Math.min(branch.size(), other.head().seq()) : -1;
        LedgerReader reader = new LedgerReader(branch.source());
        return () -> new Iterator<>() {
            private Iterator<HeadFrames.StoredHead> segment = Collections.emptyIterator();
            private long nextEntry;

            @Override
            public boolean hasNext() {
                while (!segment.hasNext() && nextEntry <= entries) {
                    segment = new StoredHeads(reader, nextEntry);
                    nextEntry = LedgerLayout.segmentEnd(nextEntry);
                }
                return segment.hasNext();
            }

            @Override
            public CheckpointCertificate next() {
                return segment.next().certificate();
            }
        };
    }

    private Iterable<CheckpointCertificate> boundariesAndHead(Branch branch) {
        long last = branch.hasEntries()
                ? HeadFrames.era(branch.head())
                : genesis.era().number();
        return () -> LongStream.rangeClosed(genesis.era().number(), last)
                .mapToObj(era -> era == last
                        ? branch.head()
                        : await(new LedgerReader(branch.source()).era(era + 1))
                                .proofs()
                                .get(0)
                                .border())
                .iterator();
    }

    /** Stored heads are unverified, so every signature that the result relies on is checked here. */
    private void onConflict(Branch a, Branch b) {
        long era = HeadFrames.era(a.head());
        if (era != HeadFrames.era(b.head()) || era < config.era().number()) {
            return;
        }
        config = eraOf(a, config);
        Verifier verifier = new Verifier(config, scheme, 0);
        // A boundary from before the ledger began is evidence, but it is not a head.
        if (forked.isEmpty()
                && a.head().ledger().isPresent()
                && b.head().ledger().isPresent()
                && verifier.verify(a.head()).isEmpty()
                && verifier.verify(b.head()).isEmpty()) {
            forked = longerFirst(a, b);
        }
        for (Signed<Checkpoint> first : a.head().proof()) {
            for (Signed<Checkpoint> second : b.head().proof()) {
                int replica = first.statement().replica();
                if (!evidence.containsKey(replica) && Equivocation.conflicts(first.statement(), second.statement())) {
                    Optional.of(new Equivocation(first, second))
                            .filter(pair -> pair.verify(verifier))
                            .ifPresent(pair -> evidence.put(replica, pair));
                }
            }
        }
    }
}
