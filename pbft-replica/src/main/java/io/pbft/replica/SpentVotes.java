package io.pbft.replica;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Vote;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * The votes that a replica does not need any more: PREPAREs for what is prepared here, COMMITs for what is executed
 * here, of the same view and for the same digest. A quorum is enough, and n - 1 others vote: with n = 4, two of the
 * seven signatures that a batch brings need not be verified.
 *
 * <p>Nor does it need votes for numbers that lie behind its window or far beyond it. One that may not vote, and fetches the
 * state of a checkpoint that the others have left behind, needs neither votes nor batches: what they do now lies before the
 * state that it will go on from.
 *
 * <p>The core would do nothing with these votes. Within the window one for <em>another</em> digest is never spent: it may be
 * evidence against its signer (see {@code Agreement}). What is lost is the proof against one that voted for two batches
 * where its vote for the right one came too late to be needed: evidence of such votes is what a replica happens to hold, no
 * promise.
 *
 * <p>Thread-safe: the driver's thread writes, those that verify read, and what they read late costs a signature.
 */
public final class SpentVotes {
    /** By sequence number, modulo the window: in a full window each has a place of its own. */
    private final AtomicReferenceArray<@Nullable Standing> standings;

    /** The last stable checkpoint: nothing up to it is voted for any more. */
    private volatile long low;

    private volatile boolean farBehind;

    /** The view in which {@code seq} prepared here last, and whether it has been executed. */
    private record Standing(long seq, long view, Digest digest, boolean executed) {}

    SpentVotes(int window) {
        standings = new AtomicReferenceArray<>(window);
    }

    void stable(long seq) {
        low = Math.max(low, seq);
    }

    /** Whether nothing that is agreed on now will be executed here. */
    void farBehind(boolean now) {
        farBehind = now;
    }

    void prepared(Commit own) {
        Standing before = at(own.seq());
        boolean executed =
                before != null && before.executed() && before.digest().equals(own.digest());
        put(new Standing(own.seq(), own.view(), own.digest(), executed));
    }

    void executed(long seq, Digest digest) {
        Standing standing = at(seq);
        if (standing != null && standing.digest().equals(digest)) {
            put(new Standing(seq, standing.view(), digest, true));
        }
    }

    /** Whether {@code message} is a vote that changes nothing here, whoever signed it or did not. */
    public boolean has(Message message) {
        if (message instanceof Proposal) {
            return farBehind;
        }
        if (!(message instanceof Signed<?> signed) || !(signed.statement() instanceof Vote vote)) {
            return false;
        }
        // The others' windows may move earlier, where this replica's own thread is held up.
        if (farBehind || vote.seq() <= low || vote.seq() > low + 4L * standings.length()) {
            return true;
        }
        Standing standing = at(vote.seq());
        return standing != null
                && standing.view() == vote.view()
                && standing.digest().equals(vote.digest())
                && (vote instanceof Prepare || (vote instanceof Commit && standing.executed()));
    }

    private @Nullable Standing at(long seq) {
        Standing standing = standings.get(place(seq));
        return standing == null || standing.seq() != seq ? null : standing;
    }

    private void put(Standing standing) {
        standings.set(place(standing.seq()), standing);
    }

    private int place(long seq) {
        return (int) Math.floorMod(seq, (long) standings.length());
    }
}
