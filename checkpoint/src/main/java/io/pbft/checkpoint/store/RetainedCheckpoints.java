package io.pbft.checkpoint.store;

import io.pbft.crypto.Digest;
import java.util.Collection;
import java.util.Iterator;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongPredicate;

/**
 * The checkpoint retention policy of all stores. A retained checkpoint can be served to peers and rolled back to. The
 * last stable checkpoint and all later ones are always retained, because a replica may need any of them to make
 * progress. So are the two newest checkpoints and, for a limited time, older ones that a peer is fetching. Not
 * thread-safe.
 *
 * <pre>
 * 64   128   192   256   320     128 is stable, and a peer is fetching 64
 * ^ {@link #oldestSeq}: the next checkpoint deletes earlier ones from disk
 * </pre>
 */
public final class RetainedCheckpoints {
    /** Above this count, the oldest checkpoints before the last stable one are discarded. */
    static final int RETAINED_MAX = 8;

    /** The number of checkpoints that are retained regardless of which one is stable. */
    static final int RETAINED_MIN = 2;

    private final TreeSet<Long> seqs;
    private final TreeMap<Long, Digest> certifiedRoots = new TreeMap<>();
    private long stableSeq;

    /** Creates the policy from the checkpoints found at startup, of which there must be at least one. */
    public RetainedCheckpoints(Collection<Long> onDisk) {
        this.seqs = new TreeSet<>(onDisk);
        this.stableSeq = seqs.first();
    }

    /** Records a checkpoint that has become durable. */
    public void add(long seq) {
        seqs.add(seq);
        while (seqs.size() > RETAINED_MAX && seqs.first() < stableSeq) {
            seqs.pollFirst();
        }
    }

    public boolean contains(long seq) {
        return seqs.contains(seq);
    }

    /** Records that the checkpoint at {@code seq} is stable; see {@link StateStore#markStable}. */
    public void markStable(long seq, Set<Long> served) {
        stableSeq = Math.max(stableSeq, seq);
        Iterator<Long> oldest = seqs.iterator();
        for (int i = seqs.size(); i > RETAINED_MIN; i--) {
            long next = oldest.next();
            if (next < stableSeq && !served.contains(next)) {
                oldest.remove();
            }
        }
    }

    /** Records which state to serve if there are several at {@code seq}, for as long as that number is retained. */
    public void markCertified(long seq, Digest root) {
        certifiedRoots.keySet().retainAll(seqs);
        certifiedRoots.put(seq, root);
    }

    /**
     * Returns whether to serve {@code seq}, which has this many different states. A restarted replica has only its latest
     * certificate, and peers would ban it for choosing the wrong state of an earlier checkpoint.
     */
    public boolean mayServe(long seq, long stateCount) {
        boolean canChoose = certifiedRoots.containsKey(seq) || certifiedRoots.higherKey(seq) == null;
        return contains(seq) && (stateCount == 1 || (stateCount > 1 && canChoose));
    }

    /** Returns {@link Digest#ZERO} if no certificate is known. */
    public Digest certifiedRoot(long seq) {
        return certifiedRoots.getOrDefault(seq, Digest.ZERO);
    }

    /** Returns the oldest checkpoint that must remain on disk. */
    public long oldestSeq() {
        return seqs.first();
    }

    /**
     * Returns a snapshot that selects the discarded checkpoints, including those after {@link #oldestSeq}. It never
     * selects a checkpoint that is still being written.
     */
    public LongPredicate discarded() {
        Set<Long> retained = Set.copyOf(seqs);
        long endSeq = Math.min(stableSeq, seqs.last());
        return seq -> seq < endSeq && !retained.contains(seq);
    }

    /** Records the checkpoints that remain after a fetched state was installed. */
    public void resetTo(Collection<Long> onDisk) {
        seqs.clear();
        seqs.addAll(onDisk);
        stableSeq = seqs.first();
    }
}
