package io.pbft.protocol;

import io.pbft.crypto.Digest;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Held;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.RequestNotice;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SpreadRequest;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.wire.WireWriter;
import java.nio.charset.StandardCharsets;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.jetbrains.annotations.ApiStatus;

/**
 * One run of PBFT with a fixed configuration. A cluster starts in era 0. When its members, their keys or its parameters
 * change, the era ends at a checkpoint called the era boundary (<em>border</em> in the API). The next era starts like a
 * new cluster, except that its initial state is the state at that checkpoint. See docs/explanation/reconfiguration.md
 * for the rules and the safety argument.
 *
 * <p>The upper bits of a view number contain the era, so that views always increase and the journal positions of
 * different eras never collide:
 *
 * <pre>
 * view = era number (23 bits) | view within the era (40 bits)
 * </pre>
 *
 * @param id the scope under which members sign their votes, so that a vote is invalid in any other era. In era 0 this
 *     is the cluster ID
 * @param base the checkpoint at which the era starts, which needs no proof
 * @param leader the ID of the first primary
 * @param recovery the settings of proactive recovery
 * @param charter the organizations that govern the cluster, if any
 * @param genesisJars the jars that are active on the empty state, in the order of their services. Only era 0 has any, because
 *     every checkpoint stores the active jars
 * @param predecessor the cluster whose state era 0 continues, if any. Later eras have none
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record Era(
        long number,
        Digest id,
        CheckpointCertificate base,
        Members members,
        int leader,
        RecoveryPolicy recovery,
        Charter charter,
        List<JarVersion> genesisJars,
        Optional<Predecessor> predecessor) {
    private static final int VIEW_BITS = 40;
    private static final byte[] ID_HASH_DOMAIN = "pbft.era.v1".getBytes(StandardCharsets.US_ASCII);

    /** A placeholder for the era number of a message that is valid in every era. */
    public static final long ANY = -1;

    /** The highest era number. */
    public static final long NUMBER_MAX = Long.MAX_VALUE >>> VIEW_BITS;

    public Era {
        genesisJars = genesisJars.stream()
                .sorted(Comparator.comparing(JarVersion::service))
                .toList();
        if (number < 0 || number > NUMBER_MAX) {
            throw new IllegalArgumentException("era: expected 0 to " + NUMBER_MAX + ", found " + number);
        }
        if (!members.has(leader)) {
            throw new IllegalArgumentException("leader: expected one of " + members.ids() + ", found " + leader);
        }
    }

    /** Creates an era without genesis jars. */
    public Era(
            long number,
            Digest id,
            CheckpointCertificate base,
            Members members,
            int leader,
            RecoveryPolicy recovery,
            Charter charter) {
        this(number, id, base, members, leader, recovery, charter, List.of(), Optional.empty());
    }

    /** Creates an era without a charter. */
    public Era(
            long number, Digest id, CheckpointCertificate base, Members members, int leader, RecoveryPolicy recovery) {
        this(number, id, base, members, leader, recovery, Charter.NONE);
    }

    /** Creates an era without proactive recovery. */
    public Era(long number, Digest id, CheckpointCertificate base, Members members, int leader) {
        this(number, id, base, members, leader, RecoveryPolicy.NONE);
    }

    /** Returns era 0 of a cluster. */
    public static Era first(Digest clusterId, int replicas) {
        return new Era(0, clusterId, CheckpointCertificate.GENESIS, Members.initial(replicas), 0);
    }

    /**
     * Returns the era that follows this one.
     *
     * @param boundary the certificate of the checkpoint at the era boundary
     */
    public Era next(Plan plan, CheckpointCertificate boundary) {
        WireWriter out = new WireWriter();
        out.raw(ID_HASH_DOMAIN);
        out.digest(id);
        out.i64(boundary.seq());
        out.digest(boundary.state());
        out.digest(plan.digest());
        CheckpointCertificate startCheckpoint = new CheckpointCertificate(boundary.seq(), boundary.state(), List.of());
        return new Era(
                plan.era(),
                Digest.of(out.toBytes()),
                startCheckpoint,
                plan.members(),
                plan.firstPrimary(),
                plan.recovery(),
                plan.charter());
    }

    public Era withCharter(Charter other) {
        return new Era(number, id, base, members, leader, recovery, other, genesisJars, predecessor);
    }

    public Era withGenesisJars(List<JarVersion> other) {
        return new Era(number, id, base, members, leader, recovery, charter, other, predecessor);
    }

    /** Internal. Returns era 0 of a successor, which starts from the state that {@code other} names. */
    public Era withPredecessor(Predecessor other) {
        return new Era(number, id, other.base(), members, leader, recovery, charter, genesisJars, Optional.of(other));
    }

    /** Internal. Returns era 0 of a restored or imported cluster, which starts from the state with this root. */
    public Era withInitialState(long seq, Digest root) {
        return new Era(number, id, new CheckpointCertificate(seq, root, List.of()), members, leader, recovery, charter);
    }

    /** Internal. Returns whether this era is the result of {@link #withInitialState}. */
    public boolean hasInitialState() {
        return number == 0 && base.seq() > 0 && predecessor.isEmpty();
    }

    /** Returns the view in which this era starts. */
    public long firstView() {
        return number << VIEW_BITS | members.rank(leader);
    }

    /** Returns the number of the era that {@code view} belongs to. */
    public static long of(long view) {
        return view >>> VIEW_BITS;
    }

    /** Returns the number of the era that {@code message} belongs to, or {@link #ANY} if it is era-independent. */
    public static long of(Message message) {
        return switch (message) {
            case Signed<?> signed -> of(signed.statement());
            case ProposedBatch proposed -> of(proposed.prePrepare().statement());
            case ReadRequest _, SpreadRequest _, Held _, RequestNotice _, FollowRequest _ -> ANY;
            case Outline outline -> of(outline.prePrepare().statement());
            case Status status -> of(status.view());
            case Decision decision -> of(decision.certificate().view());
            case StableProof(CheckpointCertificate stable) ->
                stable.proof().isEmpty() ? ANY : of(stable.proof().getFirst().statement());
            case Reply _, ReplyFetch _, Refusal _, ReadReply _, Events _ -> ANY;
            case BatchFetch _, BatchBody _, StateFetch _, StateNodes _, Link _ -> ANY;
        };
    }

    private static long of(Statement statement) {
        return switch (statement) {
            case Request _, ReplyRoot _ -> ANY;
            case Vote vote -> of(vote.view());
            case OutcomeVote vote -> vote.era();
            case Checkpoint checkpoint -> checkpoint.era();
            case ViewChange change -> of(change.view());
            case NewView newView -> of(newView.view());
        };
    }

    /** Returns {@code view} without its era bits. */
    public static long within(long view) {
        return view & ((1L << VIEW_BITS) - 1);
    }

    /** Formats a view for display, for example {@code 7} or {@code 7 of era 2}. */
    public static String text(long view) {
        return of(view) == 0 ? Long.toString(view) : within(view) + " of era " + of(view);
    }

    /**
     * Returns the scope that a signature covers in addition to the statement. Requests and replies outlive an era, so
     * they use the cluster ID. Statements between replicas use the era ID.
     */
    static Digest signatureScope(Digest clusterId, Digest eraId, MessageType type) {
        return switch (type) {
            case REQUEST, REPLY_ROOT, READ_ROOT -> clusterId;
            default -> eraId;
        };
    }
}
