package io.pbft.simulator.model;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Era;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.Statement;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.Outbox;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Core;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.Reservation;
import io.pbft.replica.core.WrappedCore;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * Records the activity of one replica process as model steps. It wraps the core and the outbox, in a simulation or a
 * server, without changing their behaviour.
 *
 * <p>A vote becomes a step just before it is sent. If a process journals a vote and crashes before sending it, the vote
 * becomes a step of the next process, which is bound by it. Not thread-safe; only the core thread uses it.
 */
public final class StepRecorder {
    /** The number of statements remembered to avoid recording retransmissions. */
    private static final int RECORDED_STEPS_MAX = 4_096;

    /** The number of hexadecimal digits of a digest that identify a batch. */
    private static final int BATCH_ID_DIGITS = 16;

    private final int self;
    private final Consumer<ModelStep> stepSink;
    private final Map<ModelStep, Boolean> recordedSteps = new LinkedHashMap<>(16, 0.75f, false) {
        private static final long serialVersionUID = 1;

        @Override
        protected boolean removeEldestEntry(Map.Entry<ModelStep, Boolean> eldest) {
            return size() > RECORDED_STEPS_MAX;
        }
    };

    private long stableSeq;
    private long unconfirmedJarSeq = -1;

    /**
     * The views entered only in memory. Each becomes a step with the first vote that depends on it, because the
     * NEW-VIEW is durable by then.
     */
    private final SortedMap<Long, NewView> unrecordedNewViews;

    /** @param recovered the state that the process recovered from its disk */
    StepRecorder(Config config, Recovered recovered, Consumer<ModelStep> stepSink) {
        this(config, recovered, stepSink, new TreeMap<>());
    }

    /**
     * Creates a tap that also has information from the previous process's memory.
     *
     * @param unrecordedNewViews the views that the previous process entered without sending a vote in them. A later NEW-VIEW may
     *     have replaced them on disk while their votes remain.
     */
    public StepRecorder(
            Config config,
            Recovered recovered,
            Consumer<ModelStep> stepSink,
            SortedMap<Long, NewView> unrecordedNewViews) {
        this.self = config.self();
        this.unrecordedNewViews = unrecordedNewViews;
        this.stepSink = stepSink;
        Era era = config.era();
        if (era.number() > 0) {
            stepSink.accept(enterEraStep(era, config.parameters()));
        }
        unrecordedNewViews.headMap(era.firstView()).clear();
        if (recovered.rejoining()) {
            unrecordedNewViews.clear();
            stepSink.accept(new ModelStep.LoseDisk(self));
        } else {
            recordStart(recovered, era.firstView(), config.parameters());
        }
    }

    public Core wrapCore(Core core) {
        return new WrappedCore() {
            private final Effects effects = new Effects();

            @Override
            public Core delegate() {
                return core;
            }

            @Override
            public void step(Input input, Effects out) {
                core.step(input, effects);
                if (input instanceof Input.UnconfirmedState active) {
                    unconfirmedJarSeq = active.seq();
                }
                // The core may skip this state in favor of a later one, but it is still on disk after a crash.
                if (input instanceof Input.StateInstalled installed
                        && core.report().lastExecuted() <= installed.seq()) {
                    stepSink.accept(new ModelStep.Install(self, installed.seq()));
                }
                for (Effect effect : effects.drain()) {
                    onEffect(effect);
                    out.add(effect);
                }
            }
        };
    }

    public Outbox wrapOutbox(Outbox outbox) {
        return new Outbox() {
            @Override
            public void send(NodeId to, Message message) {
                outbox.send(to, message);
            }

            @Override
            public void broadcast(Message message) {
                recordSent(message);
                outbox.broadcast(message);
            }

            @Override
            public void propose(ProposedBatch proposed, Map<Integer, Outline> outlines) {
                recordSent(proposed);
                outbox.propose(proposed, outlines);
            }
        };
    }

    private void onEffect(Effect effect) {
        if (effect instanceof Effect.Execute execute) {
            stepSink.accept(new ModelStep.Execute(self, execute.seq(), batchId(execute.orderedDigest())));
        } else if (effect instanceof Effect.TakeSnapshot snapshot && snapshot.seq() == unconfirmedJarSeq) {
            stepSink.accept(new ModelStep.AwaitJarChange(self, snapshot.seq()));
        } else if (effect instanceof Effect.PersistStableProof proof) {
            recordStable(proof.stable());
        } else if (effect instanceof Effect.TruncateJournal truncate) {
            recordStable(truncate.stable());
        } else if (effect instanceof Effect.JournalAndSend journalAndSend
                && journalAndSend.promise() instanceof Promise.EnterView enter) {
            NewView newView = enter.newView().statement();
            unrecordedNewViews.put(newView.view(), newView);
        }
    }

    private void recordStable(CheckpointCertificate certificate) {
        if (certificate.seq() > stableSeq) {
            stableSeq = certificate.seq();
            stepSink.accept(new ModelStep.Stabilize(self, stableSeq));
        }
    }

    private void recordSent(Message message) {
        if (message instanceof ProposedBatch proposed) {
            recordSent(proposed.prePrepare().statement());
        } else if (message instanceof Signed<?> signed) {
            recordSent(signed.statement());
        }
    }

    private void recordSent(Statement statement) {
        if (!statement.signer().equals(NodeId.replica(self))) {
            return;
        }
        switch (statement) {
            case PrePrepare s ->
                recordVote(s.view(), new ModelStep.Propose(self, s.view(), s.seq(), batchId(s.digest())));
            case Prepare s -> recordVote(s.view(), new ModelStep.Prepare(self, s.view(), s.seq(), batchId(s.digest())));
            case Commit s -> recordVote(s.view(), new ModelStep.Commit(self, s.view(), s.seq(), batchId(s.digest())));
            case Checkpoint s -> recordOnce(new ModelStep.SendCheckpoint(self, s.seq()));
            // Record any pending entry into an earlier view before the step that leaves it.
            case ViewChange s -> recordVote(s.view() - 1, new ModelStep.LeaveView(summarize(s)));
            case NewView s -> recordOnce(new ModelStep.SendNewView(self, s.view(), viewChanges(s), viewPlanOf(s)));
            // The model has no clients and no outcomes.
            case Request _, ReplyRoot _, OutcomeVote _ -> {}
        }
    }

    private void recordVote(long view, ModelStep step) {
        SortedMap<Long, NewView> upTo = unrecordedNewViews.headMap(view + 1);
        if (!upTo.isEmpty()) {
            recordOnce(enterViewStep(Objects.requireNonNull(upTo.get(upTo.lastKey()))));
            upTo.clear();
        }
        recordOnce(step);
    }

    private void recordOnce(ModelStep step) {
        if (recordedSteps.put(step, true) == null) {
            stepSink.accept(step);
        }
    }

    private ModelStep enterEraStep(Era era, ProtocolParameters parameters) {
        return new ModelStep.EnterEra(
                self,
                era.number(),
                era.firstView(),
                era.base().seq(),
                era.members().ids(),
                parameters.checkpointInterval(),
                parameters.window());
    }

    /** Records the journaled votes of the previous process, followed by the start of this process. */
    private void recordStart(Recovered recovered, long firstView, ProtocolParameters parameters) {
        NewView newView = recovered.newView().map(Signed::statement).orElse(null);
        long view = newView == null ? firstView : newView.view();
        List<ModelStep.Vote> votes = journaledVotes(recovered);
        votes.stream().filter(vote -> vote.view() < view).forEach(vote -> recordVote(vote.view(), vote));
        unrecordedNewViews.clear();
        long begins = recovered.stable().seq();
        if (newView != null) {
            recordOnce(
                    newView.replica() == self
                            ? new ModelStep.SendNewView(self, view, viewChanges(newView), viewPlanOf(newView))
                            : enterViewStep(newView));
            begins = Math.max(begins, viewPlanOf(newView).stable());
        }
        votes.stream().filter(vote -> vote.view() >= view).forEach(this::recordOnce);
        recovered
                .checkpoints()
                .forEach(vote -> recordOnce(
                        new ModelStep.SendCheckpoint(self, vote.statement().seq())));
        recovered
                .viewChange()
                .map(Signed::statement)
                .filter(change -> change.view() > view)
                .ifPresent(change -> recordOnce(new ModelStep.LeaveView(summarize(change))));
        stableSeq = begins;
        TreeSet<Long> retained = new TreeSet<>();
        votes.stream().filter(vote -> vote.view() == view).forEach(vote -> retained.add(vote.seq()));
        Reservation reserved = recovered.reserved();
        stepSink.accept(new ModelStep.Restart(
                self,
                recovered.stateSeq(),
                begins,
                reserved.view(),
                reserved.upTo(),
                parameters.checkpointInterval(),
                parameters.window(),
                List.copyOf(retained)));
    }

    /** Returns the journaled votes by view. PRE-PREPAREs and PREPAREs come first because COMMITs depend on them. */
    private List<ModelStep.Vote> journaledVotes(Recovered recovered) {
        List<ModelStep.Vote> votes = new ArrayList<>();
        for (ProposedBatch proposed : recovered.prePrepares()) {
            PrePrepare s = proposed.prePrepare().statement();
            if (s.replica() == self) {
                votes.add(new ModelStep.Propose(self, s.view(), s.seq(), batchId(s.digest())));
            }
        }
        for (Signed<Prepare> vote : recovered.prepares()) {
            Prepare s = vote.statement();
            votes.add(new ModelStep.Prepare(self, s.view(), s.seq(), batchId(s.digest())));
        }
        for (PreparedCertificate s : recovered.prepared()) {
            votes.add(new ModelStep.Commit(self, s.view(), s.seq(), batchId(s.digest())));
        }
        votes.sort(Comparator.comparingLong(ModelStep.Vote::view));
        return votes;
    }

    private ModelStep enterViewStep(NewView newView) {
        return new ModelStep.EnterView(self, newView.view(), viewChanges(newView), viewPlanOf(newView));
    }

    private static List<ModelStep.ViewChangeSummary> viewChanges(NewView newView) {
        return newView.viewChanges().stream()
                .map(vote -> summarize(vote.statement()))
                .toList();
    }

    /** Copies the plan from the NEW-VIEW without validating it, which is the model's job. */
    private static ModelStep.ViewPlan viewPlanOf(NewView newView) {
        long low = newView.viewChanges().stream()
                .mapToLong(vote -> vote.statement().stable().seq())
                .max()
                .orElse(0);
        return new ModelStep.ViewPlan(
                low,
                newView.prePrepares().stream()
                        .map(proposed -> batchId(proposed.statement().digest()))
                        .toList());
    }

    private static ModelStep.ViewChangeSummary summarize(ViewChange change) {
        List<ModelStep.Certificate> prepared = change.prepared().stream()
                .map(claimed -> new ModelStep.Certificate(claimed.seq(), claimed.view(), batchId(claimed.digest())))
                .toList();
        return new ModelStep.ViewChangeSummary(
                change.replica(), change.view(), change.stable().seq(), prepared);
    }

    static String batchId(Digest batch) {
        return batch.toHex().substring(0, BATCH_ID_DIGITS);
    }
}
