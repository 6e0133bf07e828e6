package io.pbft.simulator.model;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Era;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Statement;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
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
    private static final int REMEMBERED_MAX = 4_096;

    /** The number of hexadecimal digits of a digest that identify a batch. */
    private static final int BATCH_ID_DIGITS = 16;

    private final int self;
    private final Consumer<Step> steps;
    private final Map<Step, Boolean> recordedSteps = new LinkedHashMap<>(16, 0.75f, false) {
        private static final long serialVersionUID = 1;

        @Override
        protected boolean removeEldestEntry(Map.Entry<Step, Boolean> eldest) {
            return size() > REMEMBERED_MAX;
        }
    };

    private long stable;

    /**
     * The views entered only in memory. Each becomes a step with the first vote that depends on it, because the
     * NEW-VIEW is durable by then.
     */
    private final SortedMap<Long, NewView> enteredViews;

    /** @param recovered the state that the process recovered from its disk */
    StepRecorder(Config config, Recovered recovered, Consumer<Step> steps) {
        this(config, recovered, steps, new TreeMap<>());
    }

    /**
     * Creates a tap that also has information from the previous process's memory.
     *
     * @param enteredViews the views that the previous process entered without sending a vote in them. A later NEW-VIEW may
     *     have replaced them on disk while their votes remain.
     */
    public StepRecorder(
            Config config, Recovered recovered, Consumer<Step> steps, SortedMap<Long, NewView> enteredViews) {
        this.self = config.self();
        this.enteredViews = enteredViews;
        this.steps = steps;
        Era era = config.era();
        if (era.number() > 0) {
            steps.accept(crossStep(era, config.parameters()));
        }
        enteredViews.headMap(era.firstView()).clear();
        if (recovered.rejoining()) {
            enteredViews.clear();
            steps.accept(new Step.LoseDisk(self));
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
                // The core may skip this state in favor of a later one, but it is still on disk after a crash.
                if (input instanceof Input.StateInstalled installed
                        && core.report().lastExecuted() <= installed.seq()) {
                    steps.accept(new Step.Install(self, installed.seq()));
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
            public void propose(Proposal proposal, Map<Integer, Outline> outlines) {
                recordSent(proposal);
                outbox.propose(proposal, outlines);
            }
        };
    }

    private void onEffect(Effect effect) {
        if (effect instanceof Effect.Execute execute) {
            steps.accept(new Step.Execute(self, execute.seq(), batchId(execute.seed())));
        } else if (effect instanceof Effect.PersistStableProof proof) {
            recordStable(proof.stable());
        } else if (effect instanceof Effect.TruncateJournal truncate) {
            recordStable(truncate.stable());
        } else if (effect instanceof Effect.JournalAndSend bind && bind.promise() instanceof Promise.EnterView enter) {
            NewView newView = enter.newView().statement();
            enteredViews.put(newView.view(), newView);
        }
    }

    private void recordStable(CheckpointCertificate certificate) {
        if (certificate.seq() > stable) {
            stable = certificate.seq();
            steps.accept(new Step.Stabilize(self, stable));
        }
    }

    private void recordSent(Message message) {
        if (message instanceof Proposal proposal) {
            recordSent(proposal.prePrepare().statement());
        } else if (message instanceof Signed<?> signed) {
            recordSent(signed.statement());
        }
    }

    private void recordSent(Statement statement) {
        if (!statement.signer().equals(NodeId.replica(self))) {
            return;
        }
        if (statement instanceof PrePrepare s) {
            recordVote(s.view(), new Step.Propose(self, s.view(), s.seq(), batchId(s.digest())));
        } else if (statement instanceof Prepare s) {
            recordVote(s.view(), new Step.Prepare(self, s.view(), s.seq(), batchId(s.digest())));
        } else if (statement instanceof Commit s) {
            recordVote(s.view(), new Step.Commit(self, s.view(), s.seq(), batchId(s.digest())));
        } else if (statement instanceof Checkpoint s) {
            recordOnce(new Step.Vouch(self, s.seq()));
        } else if (statement instanceof ViewChange s) {
            // Record any pending entry into an earlier view before the step that leaves it.
            recordVote(s.view() - 1, new Step.LeaveView(summarize(s)));
        } else if (statement instanceof NewView s) {
            recordOnce(new Step.LeadView(self, s.view(), viewChanges(s), plan(s)));
        }
    }

    private void recordVote(long view, Step step) {
        SortedMap<Long, NewView> upTo = enteredViews.headMap(view + 1);
        if (!upTo.isEmpty()) {
            recordOnce(enterViewStep(Objects.requireNonNull(upTo.get(upTo.lastKey()))));
            upTo.clear();
        }
        recordOnce(step);
    }

    private void recordOnce(Step step) {
        if (recordedSteps.put(step, true) == null) {
            steps.accept(step);
        }
    }

    private Step crossStep(Era era, ProtocolParameters parameters) {
        return new Step.Cross(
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
        List<Step> votes = journaledVotes(recovered);
        votes.stream().filter(vote -> viewOf(vote) < view).forEach(vote -> recordVote(viewOf(vote), vote));
        enteredViews.clear();
        long begins = recovered.stable().seq();
        if (newView != null) {
            recordOnce(
                    newView.replica() == self
                            ? new Step.LeadView(self, view, viewChanges(newView), plan(newView))
                            : enterViewStep(newView));
            begins = Math.max(begins, plan(newView).stable());
        }
        votes.stream().filter(vote -> viewOf(vote) >= view).forEach(this::recordOnce);
        recovered
                .checkpoints()
                .forEach(
                        vote -> recordOnce(new Step.Vouch(self, vote.statement().seq())));
        recovered
                .viewChange()
                .map(Signed::statement)
                .filter(change -> change.view() > view)
                .ifPresent(change -> recordOnce(new Step.LeaveView(summarize(change))));
        stable = begins;
        TreeSet<Long> kept = new TreeSet<>();
        votes.stream().filter(vote -> viewOf(vote) == view).forEach(vote -> kept.add(seqOf(vote)));
        Reservation reserved = recovered.reserved();
        steps.accept(new Step.Restart(
                self,
                recovered.stateSeq(),
                begins,
                reserved.view(),
                reserved.upTo(),
                parameters.checkpointInterval(),
                parameters.window(),
                List.copyOf(kept)));
    }

    /** Returns the journaled votes by view. PRE-PREPAREs and PREPAREs come first because COMMITs depend on them. */
    private List<Step> journaledVotes(Recovered recovered) {
        List<Step> votes = new ArrayList<>();
        for (Proposal proposal : recovered.proposals()) {
            PrePrepare s = proposal.prePrepare().statement();
            if (s.replica() == self) {
                votes.add(new Step.Propose(self, s.view(), s.seq(), batchId(s.digest())));
            }
        }
        for (Signed<Prepare> vote : recovered.prepares()) {
            Prepare s = vote.statement();
            votes.add(new Step.Prepare(self, s.view(), s.seq(), batchId(s.digest())));
        }
        for (PreparedCertificate s : recovered.prepared()) {
            votes.add(new Step.Commit(self, s.view(), s.seq(), batchId(s.digest())));
        }
        votes.sort(Comparator.comparingLong(StepRecorder::viewOf));
        return votes;
    }

    private static long viewOf(Step vote) {
        return vote instanceof Step.Propose s
                ? s.view()
                : vote instanceof Step.Prepare p ? p.view() : ((Step.Commit) vote).view();
    }

    private static long seqOf(Step vote) {
        return vote instanceof Step.Propose s
                ? s.seq()
                : vote instanceof Step.Prepare p ? p.seq() : ((Step.Commit) vote).seq();
    }

    private Step enterViewStep(NewView newView) {
        return new Step.EnterView(self, newView.view(), viewChanges(newView), plan(newView));
    }

    private static List<Step.ViewChangeSummary> viewChanges(NewView newView) {
        return newView.viewChanges().stream()
                .map(vote -> summarize(vote.statement()))
                .toList();
    }

    /** Copies the plan from the NEW-VIEW without validating it, which is the model's job. */
    private static Step.ViewPlan plan(NewView newView) {
        long low = newView.viewChanges().stream()
                .mapToLong(vote -> vote.statement().stable().seq())
                .max()
                .orElse(0);
        return new Step.ViewPlan(
                low,
                newView.proposals().stream()
                        .map(proposal -> batchId(proposal.statement().digest()))
                        .toList());
    }

    private static Step.ViewChangeSummary summarize(ViewChange change) {
        List<Step.Certificate> prepared = change.prepared().stream()
                .map(shown -> new Step.Certificate(shown.seq(), shown.view(), batchId(shown.digest())))
                .toList();
        return new Step.ViewChangeSummary(
                change.replica(), change.view(), change.stable().seq(), prepared);
    }

    static String batchId(Digest batch) {
        return batch.toHex().substring(0, BATCH_ID_DIGITS);
    }
}
