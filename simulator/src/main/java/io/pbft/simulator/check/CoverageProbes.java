package io.pbft.simulator.check;

import io.pbft.crypto.Digest;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.Rejection;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Promise;
import io.pbft.simulator.NodeFault;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Records the rare code paths that correct replicas reach. A path that a campaign never reaches is a gap in its
 * coverage. Not thread-safe.
 */
public final class CoverageProbes {
    static final String NEW_VIEW_WITH_NULL_REQUEST = "a view begins with a null request";
    static final String COMPETING_PREPARED = "a view begins with one of two batches that prepared at the same number";
    static final String NEW_VIEW_MIXED_CHECKPOINTS = "a view begins with VIEW-CHANGEs that show different checkpoints";
    static final String CONSECUTIVE_VIEW_CHANGES = "a replica sends a second VIEW-CHANGE before it enters a view";
    static final String VIEWS_SKIPPED = "a replica goes more than one view further at once";
    static final String VIEW_ENTERED_DIRECTLY = "a replica enters a view without having left the one before";
    static final String TRANSFER_IN_VIEW_CHANGE = "a state transfer begins during a view change";
    static final String TRANSFER_RETARGETED = "a state transfer gets a newer target";
    public static final String TRANSFER_REPLAYED = "a state transfer computes a checkpoint from spooled decisions";
    static final String CHECKPOINT_AT_NULL_REQUEST = "a checkpoint is taken at a null request";
    static final String SECOND_BATCH_IN_LATER_VIEW =
            "a replica agrees to a second batch at the same number, in a later view";

    static final String CONFLICTING_PREPARES = "correct replicas agree to different batches at one number of one view";
    static final String PRE_PREPARE_FORWARDED = "a replica shows another what the primary told it";

    static final String EVIDENCE_STORED = "a correct replica keeps evidence against a faulty one";

    static final String CLIENT_EQUIVOCATED =
            "a correct replica catches a client that signed two requests for one number";

    static final String ROLLBACK_AFTER_BOUNDARY = "a replica rolls back after it has signed the era boundary";
    static final String ALTERED_PROOF = "a replica receives a transition proof with altered approvals";
    static final String LEDGER_ENTRY = "a replica appends an entry to its ledger";
    static final String QUOTA_EXCEEDED = "a write exceeds its client's quota";
    public static final String REJOIN_ABOVE_WINDOW = "a replica rejoins with a state above its window";
    public static final String TRUSTED_REPLY = "a write completes on the reply of a trusted replica";
    public static final String REPLICA_RECOVERED = "a recovery agent reinstalls its replica with a new key";

    /** The built-in workloads are too cheap for this path, so a campaign does not report its absence. */
    public static final String CALL_DEFERRED = "a batch defers a call";

    private static final List<String> RARE_PATH_PROBES = List.of(
            NEW_VIEW_WITH_NULL_REQUEST,
            COMPETING_PREPARED,
            NEW_VIEW_MIXED_CHECKPOINTS,
            CONSECUTIVE_VIEW_CHANGES,
            VIEWS_SKIPPED,
            VIEW_ENTERED_DIRECTLY,
            TRANSFER_IN_VIEW_CHANGE,
            TRANSFER_RETARGETED,
            TRANSFER_REPLAYED,
            CHECKPOINT_AT_NULL_REQUEST,
            SECOND_BATCH_IN_LATER_VIEW,
            CONFLICTING_PREPARES,
            PRE_PREPARE_FORWARDED,
            EVIDENCE_STORED,
            CLIENT_EQUIVOCATED,
            ROLLBACK_AFTER_BOUNDARY,
            ALTERED_PROOF,
            LEDGER_ENTRY,
            QUOTA_EXCEEDED,
            REJOIN_ABOVE_WINDOW,
            TRUSTED_REPLY,
            REPLICA_RECOVERED);

    /** The state of one replica, as inferred from its effects. */
    private static final class ObservedState {
        long view;
        boolean inViewChange;
        boolean inStateTransfer;
        final Map<Long, Digest> acceptedDigests = new TreeMap<>();
    }

    private record SlotId(long view, long seq) {}

    private final Consumer<String> onHit;
    private final Map<Integer, ObservedState> replicaStates = new TreeMap<>();

    /** The first digest accepted for each view and sequence number. Used only for lookups. */
    private final Map<SlotId, Digest> firstAcceptedDigests = new HashMap<>();

    CoverageProbes(Consumer<String> onHit) {
        this.onHit = onHit;
    }

    /** Returns the names of all probes: the paths above, core events, kinds of fault and rejection reasons. */
    static SortedSet<String> allProbeNames() {
        TreeSet<String> all = new TreeSet<>(RARE_PATH_PROBES);
        Stream.of(CoreEvent.values()).map(CoverageProbes::coreEventProbe).forEach(all::add);
        Stream.of(NodeFault.Kind.values()).map(CoverageProbes::faultProbe).forEach(all::add);
        // The built-in workloads have no jars.
        all.remove(faultProbe(NodeFault.Kind.INSTALL_JARS));
        all.remove(coreEventProbe(CoreEvent.REPAIR));
        Stream.of(Rejection.values()).map(CoverageProbes::rejectionProbe).forEach(all::add);
        return all;
    }

    public static String coreEventProbe(CoreEvent event) {
        return "note " + event;
    }

    public static String faultProbe(NodeFault.Kind fault) {
        return "fault " + fault;
    }

    public static String rejectionProbe(Rejection reason) {
        return "rejected " + reason;
    }

    /** Inspects an effect that a correct replica's core emitted. */
    public void onEffect(int replica, Effect effect) {
        ObservedState observed = replicaStates.computeIfAbsent(replica, r -> new ObservedState());
        if (effect instanceof Effect.JournalAndSend journalAndSend) {
            onPromise(observed, journalAndSend.promise());
        } else if (effect instanceof Effect.InstallState) {
            hitIf(observed.inViewChange, TRANSFER_IN_VIEW_CHANGE);
            hitIf(observed.inStateTransfer, TRANSFER_RETARGETED);
            observed.inStateTransfer = true;
        } else if (effect instanceof Effect.TakeSnapshot) {
            observed.inStateTransfer = false;
        } else if (effect instanceof Effect.AppendLedger) {
            onHit.accept(LEDGER_ENTRY);
        } else if (effect instanceof Effect.Send send) {
            hitIf(send.message().type() == MessageType.PRE_PREPARE, PRE_PREPARE_FORWARDED);
        } else if (effect instanceof Effect.ReportEvent note && note.event() == CoreEvent.STATE_TRANSFER_FINISHED) {
            observed.inStateTransfer = false;
        }
    }

    /** Records that a correct replica takes a checkpoint after this batch. */
    void onCheckpoint(Effect.Execute batch) {
        hitIf(batch.calls().isEmpty() && batch.seed().equals(Batch.NULL.digest()), CHECKPOINT_AT_NULL_REQUEST);
    }

    private void onPromise(ObservedState observed, Promise promise) {
        if (promise instanceof Promise.SendViewChange p) {
            hitIf(observed.inViewChange, CONSECUTIVE_VIEW_CHANGES);
            hitIf(p.viewChange().view() > observed.view + 1, VIEWS_SKIPPED);
            observed.view = p.viewChange().view();
            observed.inViewChange = true;
        } else if (promise instanceof Promise.EnterView p) {
            NewView newView = p.newView().statement();
            hitIf(newView.view() > observed.view, VIEW_ENTERED_DIRECTLY);
            onNewView(newView);
            observed.view = newView.view();
            observed.inViewChange = false;
        } else if (promise instanceof Promise.SendNewView p) {
            observed.view = p.view();
            observed.inViewChange = false;
        } else if (promise instanceof Promise.SendPrepare p) {
            Digest before =
                    observed.acceptedDigests.put(p.prepare().seq(), p.prepare().digest());
            hitIf(before != null && !before.equals(p.prepare().digest()), SECOND_BATCH_IN_LATER_VIEW);
            Digest first = firstAcceptedDigests.putIfAbsent(
                    new SlotId(p.prepare().view(), p.prepare().seq()),
                    p.prepare().digest());
            hitIf(first != null && !first.equals(p.prepare().digest()), CONFLICTING_PREPARES);
        }
    }

    private void onNewView(NewView newView) {
        hitIf(
                newView.prePrepares().stream()
                        .anyMatch(prePrepare -> prePrepare.statement().digest().equals(Batch.NULL.digest())),
                NEW_VIEW_WITH_NULL_REQUEST);
        Map<Long, Digest> prepared = new TreeMap<>();
        boolean choice = false;
        SortedSet<Long> checkpoints = new TreeSet<>();
        for (Signed<ViewChange> change : newView.viewChanges()) {
            checkpoints.add(change.statement().stable().seq());
            for (PreparedCertificate certificate : change.statement().prepared()) {
                Digest other = prepared.put(certificate.seq(), certificate.digest());
                choice |= other != null && !other.equals(certificate.digest());
            }
        }
        hitIf(choice, COMPETING_PREPARED);
        hitIf(checkpoints.size() > 1, NEW_VIEW_MIXED_CHECKPOINTS);
    }

    private void hitIf(boolean taken, String path) {
        if (taken) {
            onHit.accept(path);
        }
    }

    /** Returns the probes in {@link #allProbeNames} that are not in {@code seen}. */
    public static List<String> probesNotHit(Set<String> seen) {
        List<String> missing = new ArrayList<>(allProbeNames());
        missing.removeAll(seen);
        return missing;
    }
}
