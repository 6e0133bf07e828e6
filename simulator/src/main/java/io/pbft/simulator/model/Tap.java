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
public final class Tap {
    /** The number of statements remembered to avoid recording retransmissions. */
    private static final int REMEMBERED_MAX = 4_096;

    /** The number of hexadecimal digits of a digest that identify a batch. */
    private static final int DIGITS = 16;

    private final int self;
    private final Consumer<Step> steps;
    private final Map<Step, Boolean> written = new LinkedHashMap<>(16, 0.75f, false) {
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
    private final SortedMap<Long, NewView> entered;

    /** @param recovered the state that the process recovered from its disk */
    Tap(Config config, Recovered recovered, Consumer<Step> steps) {
        this(config, recovered, steps, new TreeMap<>());
    }

    /**
     * Creates a tap that also has information from the previous process's memory.
     *
     * @param entered the views that the previous process entered without sending a vote in them. A later NEW-VIEW may
     *     have replaced them on disk while their votes remain.
     */
    public Tap(Config config, Recovered recovered, Consumer<Step> steps, SortedMap<Long, NewView> entered) {
        this.self = config.self();
        this.entered = entered;
        this.steps = steps;
        Era era = config.era();
        if (era.number() > 0) {
            steps.accept(cross(era, config.parameters()));
        }
        entered.headMap(era.firstView()).clear();
        if (recovered.rejoining()) {
            entered.clear();
            steps.accept(new Step.LoseDisk(self));
        } else {
            begin(recovered, era.firstView(), config.parameters());
        }
    }

    public Core core(Core core) {
        return new WrappedCore() {
            private final Effects effects = new Effects();

            @Override
            public Core core() {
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
                    wanted(effect);
                    out.add(effect);
                }
            }
        };
    }

    public Outbox outbox(Outbox outbox) {
        return new Outbox() {
            @Override
            public void send(NodeId to, Message message) {
                outbox.send(to, message);
            }

            @Override
            public void broadcast(Message message) {
                said(message);
                outbox.broadcast(message);
            }

            @Override
            public void propose(Proposal proposal, Map<Integer, Outline> outlines) {
                said(proposal);
                outbox.propose(proposal, outlines);
            }
        };
    }

    private void wanted(Effect effect) {
        if (effect instanceof Effect.Execute execute) {
            steps.accept(new Step.Execute(self, execute.seq(), name(execute.seed())));
        } else if (effect instanceof Effect.KeepProof proof) {
            stable(proof.stable());
        } else if (effect instanceof Effect.Truncate truncate) {
            stable(truncate.stable());
        } else if (effect instanceof Effect.Bind bind && bind.promise() instanceof Promise.EnterView enter) {
            NewView newView = enter.newView().statement();
            entered.put(newView.view(), newView);
        }
    }

    private void stable(CheckpointCertificate certificate) {
        if (certificate.seq() > stable) {
            stable = certificate.seq();
            steps.accept(new Step.Stabilize(self, stable));
        }
    }

    private void said(Message message) {
        if (message instanceof Proposal proposal) {
            said(proposal.prePrepare().statement());
        } else if (message instanceof Signed<?> signed) {
            said(signed.statement());
        }
    }

    private void said(Statement statement) {
        if (!statement.signer().equals(NodeId.replica(self))) {
            return;
        }
        if (statement instanceof PrePrepare s) {
            vote(s.view(), new Step.Propose(self, s.view(), s.seq(), name(s.digest())));
        } else if (statement instanceof Prepare s) {
            vote(s.view(), new Step.Prepare(self, s.view(), s.seq(), name(s.digest())));
        } else if (statement instanceof Commit s) {
            vote(s.view(), new Step.Commit(self, s.view(), s.seq(), name(s.digest())));
        } else if (statement instanceof Checkpoint s) {
            once(new Step.Vouch(self, s.seq()));
        } else if (statement instanceof ViewChange s) {
            // Record any pending entry into an earlier view before the step that leaves it.
            vote(s.view() - 1, new Step.LeaveView(change(s)));
        } else if (statement instanceof NewView s) {
            once(new Step.LeadView(self, s.view(), changes(s), plan(s)));
        }
    }

    private void vote(long view, Step step) {
        SortedMap<Long, NewView> upTo = entered.headMap(view + 1);
        if (!upTo.isEmpty()) {
            once(enter(Objects.requireNonNull(upTo.get(upTo.lastKey()))));
            upTo.clear();
        }
        once(step);
    }

    private void once(Step step) {
        if (written.put(step, true) == null) {
            steps.accept(step);
        }
    }

    private Step cross(Era era, ProtocolParameters parameters) {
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
    private void begin(Recovered recovered, long firstView, ProtocolParameters parameters) {
        NewView newView = recovered.newView().map(Signed::statement).orElse(null);
        long view = newView == null ? firstView : newView.view();
        List<Step> votes = votes(recovered);
        votes.stream().filter(vote -> viewOf(vote) < view).forEach(vote -> vote(viewOf(vote), vote));
        entered.clear();
        long begins = recovered.stable().seq();
        if (newView != null) {
            once(
                    newView.replica() == self
                            ? new Step.LeadView(self, view, changes(newView), plan(newView))
                            : enter(newView));
            begins = Math.max(begins, plan(newView).stable());
        }
        votes.stream().filter(vote -> viewOf(vote) >= view).forEach(this::once);
        recovered
                .checkpoints()
                .forEach(vote -> once(new Step.Vouch(self, vote.statement().seq())));
        recovered
                .viewChange()
                .map(Signed::statement)
                .filter(change -> change.view() > view)
                .ifPresent(change -> once(new Step.LeaveView(change(change))));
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
    private List<Step> votes(Recovered recovered) {
        List<Step> votes = new ArrayList<>();
        for (Proposal proposal : recovered.proposals()) {
            PrePrepare s = proposal.prePrepare().statement();
            if (s.replica() == self) {
                votes.add(new Step.Propose(self, s.view(), s.seq(), name(s.digest())));
            }
        }
        for (Signed<Prepare> vote : recovered.prepares()) {
            Prepare s = vote.statement();
            votes.add(new Step.Prepare(self, s.view(), s.seq(), name(s.digest())));
        }
        for (PreparedCertificate s : recovered.prepared()) {
            votes.add(new Step.Commit(self, s.view(), s.seq(), name(s.digest())));
        }
        votes.sort(Comparator.comparingLong(Tap::viewOf));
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

    private Step enter(NewView newView) {
        return new Step.EnterView(self, newView.view(), changes(newView), plan(newView));
    }

    private static List<Step.Change> changes(NewView newView) {
        return newView.viewChanges().stream()
                .map(vote -> change(vote.statement()))
                .toList();
    }

    /** Copies the plan from the NEW-VIEW without validating it, which is the model's job. */
    private static Step.Plan plan(NewView newView) {
        long low = newView.viewChanges().stream()
                .mapToLong(vote -> vote.statement().stable().seq())
                .max()
                .orElse(0);
        return new Step.Plan(
                low,
                newView.proposals().stream()
                        .map(proposal -> name(proposal.statement().digest()))
                        .toList());
    }

    private static Step.Change change(ViewChange change) {
        List<Step.Certificate> prepared = change.prepared().stream()
                .map(shown -> new Step.Certificate(shown.seq(), shown.view(), name(shown.digest())))
                .toList();
        return new Step.Change(change.replica(), change.view(), change.stable().seq(), prepared);
    }

    static String name(Digest batch) {
        return batch.toHex().substring(0, DIGITS);
    }
}
