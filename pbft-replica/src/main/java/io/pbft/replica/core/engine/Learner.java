package io.pbft.replica.core.engine;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.LearnerIds;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Core;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.execution.Execution;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The core of a replica that will become a member in the next era. It copies the state of stable checkpoints and
 * reports that it is ready once it lags no further than a member may. It makes no promises and counts toward no quorum.
 * Not thread-safe.
 *
 * <pre>
 * every status interval            broadcast STATUS
 * on STABLE-PROOF                  install that checkpoint
 * within one window of the proof   submit a "ready" REQUEST, once a quorum has sent proofs
 * on LINK                          move to the next era
 * </pre>
 *
 * <p>A member that starts from an old copy of its directory can be a learner again, in an era that has ended. It may
 * have voted since, so it must rejoin like a replica that lost its disk. But a learner that has reported that it is
 * ready enters the next era as a voter, without rejoining. The learner therefore reports only after a quorum has sent
 * proofs. If the era has ended, that quorum includes a correct replica that signed the boundary. That replica sends a
 * LINK or a checkpoint that names the boundary, and either keeps the learner from reporting (rule: stale era).
 */
public final class Learner implements Core {
    /** After this long, a transfer switches to a newer checkpoint, because the peers may have discarded the old one. */
    private static final int RETARGET_MILLIS = 10_000;

    /** A transfer that executes the later batches must end near the peers, so it switches after this many status intervals. */
    private static final int REPLAY_RETARGET_INTERVALS = 3;

    /**
     * The learner opens a new session after this many "ready" requests. If the cluster executes the request too early,
     * it has no effect. Repeating it in the same session does not help, because the client table treats every copy as a
     * duplicate. In a new session, the request is executed again.
     */
    private static final int READY_REPORTS_PER_SESSION = 8;

    private static final int EPOCH_RANDOM_BITS = 20;

    private final Config config;
    private final int statusIntervalTicks;
    private final TreeMap<String, Long> ignoredMessages = new TreeMap<>();

    private long tick;
    private long stateSeq;
    private Digest stateRoot;
    private long agreedTimeMillis;

    /** The latest stable checkpoint for which the learner has received a proof. */
    private CheckpointCertificate latestStable = CheckpointCertificate.GENESIS;

    /** The members that have sent a proof. Until there are f + 1, {@link #latestStable} may be arbitrarily old. */
    private final TreeSet<Integer> provingMembers = new TreeSet<>();

    private @Nullable CheckpointCertificate transferTarget;
    private long transferStartTick;
    private long lastTargetSeq;

    /** Whether a transfer has requested decisions in order to execute them. */
    private boolean mayReplay;

    private long readyReportCount;

    /** Creates a learner that resumes from the state it copied before its last restart. */
    public Learner(Config config, Recovered recovered) {
        this.config = config;
        this.statusIntervalTicks = Math.max(
                1,
                config.parameters().statusIntervalMillis() / config.parameters().tickMillis());
        this.stateSeq = recovered.stateSeq();
        this.stateRoot = recovered.stateRoot();
        this.agreedTimeMillis = Execution.agreedTimeMillis(recovered.system());
    }

    @Override
    public void step(Input input, Effects out) {
        switch (input) {
            case Input.Tick _ -> onTick(out);
            case Input.Received(var verified) -> onReceived(verified.from().index(), verified.message(), out);
            case Input.StateInstalled installed -> onInstalled(installed, out);
            case Input.DecisionsWanted(int peer, long afterSeq) -> {
                mayReplay = true;
                Status request = new Status(config.era().firstView(), false, afterSeq, latestStable.seq(), false);
                out.add(new Effect.Send(NodeId.replica(peer), request));
            }
            case Input.TransferFinishing _ -> onTransferFinishing(out);
            // A learner neither executes batches nor takes checkpoints.
            case Input.Executed _, Input.WorkMeasured _, Input.LongExecution _, Input.SnapshotTaken _ -> {}
            case Input.OutcomeChained _, Input.OutcomeDiffered _, Input.UnconfirmedState _ -> {}
            case Input.ConfirmationDurable _, Input.CheckpointAwaited _ -> {}
            // It never becomes the primary, and does not monitor its peers.
            case Input.WallTime _, Input.Burst _, Input.ShutdownRequested _ -> {}
            case Input.ConnectionChanged _, Input.PeerHeard _, Input.PeerNotConnected _ -> {}
        }
    }

    /** Lets a replay end at its target if the learner will then be ready, and otherwise sets a later target. */
    private void onTransferFinishing(Effects out) {
        transferStartTick = tick;
        if (latestStable.seq() - lastTargetSeq > config.parameters().window()) {
            transferTarget = null;
            fetchStateIfBehind(out);
        }
    }

    private void onTick(Effects out) {
        tick++;
        if ((tick + config.self()) % statusIntervalTicks != 0) {
            return;
        }
        boolean hasQuorum = provingMembers.size() >= config.quorum().quorum();
        // A member sends its proof only if the learner reports an earlier checkpoint. Report 0 until a quorum has sent
        // proofs, or the first proof would stop all other members from sending theirs.
        long stableSeq = hasQuorum ? latestStable.seq() : 0;
        out.add(new Effect.Broadcast(new Status(config.era().firstView(), false, stateSeq, stableSeq, true, 0)));
        fetchStateIfBehind(out);
        // Once the era boundary is fixed, the cluster is no longer waiting for learners.
        if (hasQuorum && isReady() && latestStable.boundary().isEmpty()) {
            long epoch = agreedTimeMillis << EPOCH_RANDOM_BITS | readyReportCount++ / READY_REPORTS_PER_SESSION;
            out.add(new Effect.SubmitRequest(new Request(
                    LearnerIds.clientId(config.self()),
                    epoch,
                    1,
                    1,
                    -1,
                    List.of(new AdminOperation.LearnerReady().encode()))));
        }
    }

    private void onReceived(int from, Message message, Effects out) {
        if (message instanceof StableProof proof) {
            if (proof.certificate().seq() > latestStable.seq()) {
                latestStable = proof.certificate();
                fetchStateIfBehind(out);
            }
            provingMembers.add(from);
        } else if (message instanceof Link transitionProof
                && transitionProof.plan().plan().era() == config.era().number() + 1) {
            out.add(new Effect.EnterNextEra(transitionProof));
        } else {
            ignoredMessages.merge(IgnoreReason.RECEIVER_IS_LEARNER.label(message.type()), 1L, Long::sum);
        }
    }

    /** Returns whether the copied state is within one window of the latest stable checkpoint. */
    private boolean isReady() {
        return latestStable.seq() > 0
                && stateSeq > 0
                && latestStable.seq() - stateSeq <= config.parameters().window();
    }

    private void fetchStateIfBehind(Effects out) {
        CheckpointCertificate activeTarget = transferTarget;
        int retargetMillis =
                mayReplay ? REPLAY_RETARGET_INTERVALS * config.parameters().statusIntervalMillis() : RETARGET_MILLIS;
        // A running transfer normally gets some time to finish before it switches to a newer checkpoint. But until
        // f + 1 members have sent proofs, the target may be an old checkpoint from a faulty member, which the correct
        // ones have discarded. That member alone would then set the pace of the transfer, so switch immediately
        // (rule: slow progress).
        boolean mayKeepTarget = provingMembers.size() >= config.quorum().weak()
                && (tick - transferStartTick) * config.parameters().tickMillis() < retargetMillis;
        boolean shouldWait = activeTarget != null && (activeTarget.seq() == latestStable.seq() || mayKeepTarget);
        if (shouldWait || latestStable.seq() <= stateSeq || isReady()) {
            return;
        }
        transferTarget = latestStable;
        lastTargetSeq = latestStable.seq();
        transferStartTick = tick;
        reportEvent(out, CoreEvent.STATE_TRANSFER_STARTED, latestStable.seq(), latestStable.state());
        out.add(new Effect.InstallState(latestStable));
    }

    private void onInstalled(Input.StateInstalled installed, Effects out) {
        transferTarget = null;
        stateSeq = installed.seq();
        stateRoot = installed.root();
        agreedTimeMillis = Execution.agreedTimeMillis(installed.systemEntries());
        reportEvent(out, CoreEvent.STATE_TRANSFER_FINISHED, stateSeq, stateRoot);
        fetchStateIfBehind(out);
    }

    private void reportEvent(Effects out, CoreEvent event, long seq, Digest state) {
        out.add(new Effect.ReportEvent(event, config.era().firstView(), seq, state.toString()));
    }

    @Override
    public ReplicaReport report() {
        return new ReplicaReport(
                config.self(),
                ReplicaReport.Status.JOINING,
                config.era().firstView(),
                false,
                stateSeq,
                // A replay discards the copied state, so report the target instead, as a member does.
                mayReplay ? lastTargetSeq : stateSeq,
                stateRoot,
                0,
                0,
                0,
                0,
                0,
                0,
                new TreeMap<>(ignoredMessages),
                Optional.empty());
    }
}
