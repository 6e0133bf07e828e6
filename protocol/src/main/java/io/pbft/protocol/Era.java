package io.pbft.protocol;

import io.pbft.crypto.Digest;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.wire.WireWriter;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * One run of PBFT among one set of members. A cluster begins in era 0. Where its members, their keys or its parameters change, an
 * era ends at a checkpoint, the <em>border</em>, and the next begins there as on a cluster's first day: with that state,
 * which all know, in the place of the empty one. docs/how-to/reconfigure.md has the rules and why they are safe.
 *
 * <p>Views carry the number of their era in their upper part, so that they only grow, and places in a journal stay apart:
 *
 * <pre>
 *   view = number of the era (23 bits) | view in the era (40 bits)
 * </pre>
 *
 * @param id what the votes of its members are signed under: no vote of one era counts in another. Of era 0, the cluster's id
 * @param base the checkpoint that it begins with; nobody needs a proof of it
 * @param leader the member that is primary at first
 */
public record Era(long number, Digest id, CheckpointCertificate base, Members members, int leader) {
    private static final int VIEW_BITS = 40;
    private static final byte[] DOMAIN = "pbft.era.v1".getBytes(StandardCharsets.US_ASCII);

    /** In the place of a number: no era in particular. */
    public static final long ANY = -1;

    /** The highest number of an era. */
    public static final long NUMBER_MAX = Long.MAX_VALUE >>> VIEW_BITS;

    public Era {
        if (number < 0 || number > NUMBER_MAX) {
            throw new IllegalArgumentException("era: expected 0 to " + NUMBER_MAX + ", found " + number);
        }
        if (!members.has(leader)) {
            throw new IllegalArgumentException("leader: expected one of " + members.ids() + ", found " + leader);
        }
    }

    /** That with which a cluster begins. */
    public static Era first(Digest clusterId, int replicas) {
        return new Era(0, clusterId, CheckpointCertificate.GENESIS, Members.first(replicas), 0);
    }

    /**
     * The one that begins at a border.
     *
     * @param border the certificate of the checkpoint at the border
     */
    public Era next(Plan plan, CheckpointCertificate border) {
        WireWriter out = new WireWriter();
        out.raw(DOMAIN);
        out.digest(id);
        out.i64(border.seq());
        out.digest(border.state());
        out.digest(plan.digest());
        CheckpointCertificate begun = new CheckpointCertificate(border.seq(), border.state(), List.of());
        return new Era(plan.era(), Digest.of(out.toBytes()), begun, plan.members(), plan.leader());
    }

    /** The view that it begins in. */
    public long firstView() {
        return number << VIEW_BITS | members.rank(leader);
    }

    /** The number of the era that {@code view} belongs to. */
    public static long of(long view) {
        return view >>> VIEW_BITS;
    }

    /** The number of the era that {@code message} belongs to; {@link #ANY}: it means the same in all. */
    public static long of(Message message) {
        if (message instanceof Signed<?> signed) {
            return of(signed.statement());
        } else if (message instanceof Proposal proposal) {
            return of(proposal.prePrepare().statement());
        } else if (message instanceof Outline outline) {
            return of(outline.prePrepare().statement());
        } else if (message instanceof Decision decision) {
            return of(decision.certificate().view());
        } else if (message instanceof Status status) {
            return of(status.view());
        } else if (message instanceof StableProof proof
                && !proof.certificate().proof().isEmpty()) {
            return of(proof.certificate().proof().get(0).statement());
        }
        return ANY;
    }

    private static long of(Statement statement) {
        if (statement instanceof Vote vote) {
            return of(vote.view());
        } else if (statement instanceof Checkpoint checkpoint) {
            return checkpoint.era();
        } else if (statement instanceof ViewChange change) {
            return of(change.view());
        } else if (statement instanceof NewView newView) {
            return of(newView.view());
        }
        return ANY;
    }

    /** The place of {@code view} in its era. */
    public static long within(long view) {
        return view & ((1L << VIEW_BITS) - 1);
    }

    /** A view for people to read: {@code 7}, or {@code 7 of era 2}. */
    public static String text(long view) {
        return of(view) == 0 ? Long.toString(view) : within(view) + " of era " + of(view);
    }

    /**
     * What the signature of a statement covers besides it. Requests and replies outlive an era, so they are the cluster's; all
     * that members say to each other is the era's.
     */
    static Digest scope(Digest clusterId, Digest eraId, MessageType type) {
        return type == MessageType.REQUEST || type == MessageType.REPLY_ROOT ? clusterId : eraId;
    }
}
