package io.pbft.simulator.model;

import io.pbft.protocol.Quorum;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Enumerates the states that {@link ProtocolModel} can reach in a scope. Like {@code spec/Scopes.tla}, it tries every
 * action of every correct replica with every argument.
 */
final class ModelGraph {
    private static final String NULL = "null";

    /**
     * The bounds of a search.
     *
     * @param views the number of views, starting at 0
     * @param levels the search depth, counted in states, which is one more than the number of steps
     */
    record Scope(
            int byzantine,
            int views,
            List<String> batches,
            int lastSeq,
            int interval,
            int window,
            int restarts,
            int levels) {}

    record Size(int states, int depth) {}

    private record Node(ProtocolModel model, int restarts) {
        List<Object> content() {
            return List.of(model.stateKey(), restarts);
        }
    }

    private final Scope scope;
    private final Quorum quorum = new Quorum(4);

    private ModelGraph(Scope scope) {
        this.scope = scope;
    }

    static Size search(Scope scope) {
        return new ModelGraph(scope).search();
    }

    private Size search() {
        ProtocolModel first = new ProtocolModel(quorum, scope.interval, scope.window, NULL, Set.of(scope.byzantine));
        Set<List<Object>> known = new HashSet<>();
        List<Node> level = List.of(new Node(first, 0));
        known.add(level.get(0).content());
        int depth = 0;
        while (!level.isEmpty() && depth < scope.levels - 1) {
            depth++;
            List<Node> next = new ArrayList<>();
            for (Node node : level) {
                steps(node, step -> {
                    ProtocolModel model = node.model.copy();
                    if (model.apply(step) == null) {
                        if (model.violatedInvariant(step) != null) {
                            throw new AssertionError(step + ": " + model.violatedInvariant(step));
                        }
                        Node after = new Node(model, node.restarts + (step instanceof ModelStep.Restart ? 1 : 0));
                        if (known.add(after.content())) {
                            next.add(after);
                        }
                    }
                });
            }
            level = next;
        }
        return new Size(known.size(), depth + (level.isEmpty() ? 0 : 1));
    }

    private void steps(Node node, Consumer<ModelStep> out) {
        for (int r = 0; r < quorum.replicas(); r++) {
            if (r != scope.byzantine) {
                agree(node.model, r, out);
                keep(node.model, r, out);
                change(node.model, r, out);
                if (node.restarts < scope.restarts) {
                    fail(node.model, r, out);
                }
            }
        }
    }

    private void agree(ProtocolModel model, int r, Consumer<ModelStep> out) {
        long view = model.replicaState(r).view();
        for (long seq = 1; seq <= scope.lastSeq; seq++) {
            Set<String> batches = new HashSet<>(scope.batches);
            for (String batch : batches) {
                out.accept(new ModelStep.Propose(r, view, seq, batch));
            }
            String carried = model.replicaState(r).reproposedBatch(seq);
            if (carried != null) {
                batches.add(carried);
            }
            for (String batch : batches) {
                out.accept(new ModelStep.Prepare(r, view, seq, batch));
                out.accept(new ModelStep.Commit(r, view, seq, batch));
            }
        }
    }

    private List<Long> checkpoints() {
        List<Long> checkpoints = new ArrayList<>();
        for (long seq = 0; seq <= scope.lastSeq; seq += scope.interval) {
            checkpoints.add(seq);
        }
        return checkpoints;
    }

    private List<String> digests() {
        List<String> digests = new ArrayList<>(scope.batches);
        digests.add(NULL);
        return digests;
    }

    private void keep(ProtocolModel model, int r, Consumer<ModelStep> out) {
        long next = model.replicaState(r).executedSeq() + 1;
        if (next <= scope.lastSeq) {
            digests().forEach(batch -> out.accept(new ModelStep.Execute(r, next, batch)));
        }
        for (long seq : checkpoints()) {
            if (seq > 0) {
                out.accept(new ModelStep.SendCheckpoint(r, seq));
            }
            out.accept(new ModelStep.Stabilize(r, seq));
            out.accept(new ModelStep.Install(r, seq));
        }
    }

    private void change(ProtocolModel model, int r, Consumer<ModelStep> out) {
        ProtocolModel.ReplicaState standing = model.replicaState(r);
        for (long view = 0; view < scope.views; view++) {
            out.accept(new ModelStep.LeaveView(new ModelStep.ViewChangeSummary(
                    r, view, standing.stableSeq(), model.highestCertificates(r, standing.stableSeq()))));
            long begins = view;
            plans(model, view).forEach((plan, viewChanges) -> {
                out.accept(new ModelStep.EnterView(r, begins, viewChanges, plan));
                out.accept(new ModelStep.SendNewView(r, begins, viewChanges, plan));
            });
        }
    }

    private void fail(ProtocolModel model, int r, Consumer<ModelStep> out) {
        ProtocolModel.ReplicaState standing = model.replicaState(r);
        List<Long> own = new ArrayList<>();
        for (long seq = 1; seq <= scope.lastSeq; seq++) {
            SentMessages.SlotId place = new SentMessages.SlotId(standing.view(), seq);
            boolean proposed =
                    quorum.primary(standing.view()) == r && model.sentMessages.prePrepares.containsKey(place);
            if (proposed || model.sentMessages.prepares.votedBatch(r, place) != null) {
                own.add(seq);
            }
        }
        long found = standing.reservedView() == standing.view() ? standing.reservedUpTo() : 0;
        long last = Math.max(found, own.isEmpty() ? 0 : own.get(own.size() - 1));
        for (long executed : checkpoints()) {
            for (long stable : checkpoints()) {
                out.accept(restart(r, executed, stable, standing.view(), found, own));
                out.accept(restart(r, executed, stable, standing.view(), last, List.of()));
            }
        }
    }

    private ModelStep restart(int r, long executed, long stable, long view, long upTo, List<Long> kept) {
        return new ModelStep.Restart(r, executed, stable, view, upTo, scope.interval, scope.window, kept);
    }

    /** Returns every plan that a quorum of VIEW-CHANGEs for {@code view} can produce, each with one such quorum. */
    private Map<ModelStep.ViewPlan, List<ModelStep.ViewChangeSummary>> plans(ProtocolModel model, long view) {
        Map<ModelStep.ViewPlan, List<ModelStep.ViewChangeSummary>> plans = new HashMap<>();
        for (int without = 0; without < quorum.replicas(); without++) {
            List<List<ModelStep.ViewChangeSummary>> all = List.of(List.of());
            for (int r = 0; r < quorum.replicas(); r++) {
                if (r != without) {
                    all = product(all, changesOf(model, r, view));
                }
            }
            all.forEach(viewChanges -> plans.putIfAbsent(model.computeViewPlan(viewChanges), viewChanges));
        }
        return plans;
    }

    private static <T> List<List<T>> product(List<List<T>> lists, List<T> more) {
        List<List<T>> longer = new ArrayList<>();
        for (List<T> list : lists) {
            for (T element : more) {
                List<T> one = new ArrayList<>(list);
                one.add(element);
                longer.add(one);
            }
        }
        return longer;
    }

    private List<ModelStep.ViewChangeSummary> changesOf(ProtocolModel model, int r, long view) {
        if (r != scope.byzantine) {
            ModelStep.ViewChangeSummary change = model.sentMessages.viewChange(r, view);
            return change == null ? List.of() : List.of(change);
        }
        List<ModelStep.ViewChangeSummary> lies = new ArrayList<>();
        for (long stable : checkpoints()) {
            if (!model.sentMessages.isCheckpointCertified(stable, quorum.quorum())) {
                continue;
            }
            List<List<ModelStep.Certificate>> shown = new ArrayList<>(List.of(List.of()));
            for (long seq = stable + 1; seq <= Math.min(scope.lastSeq, stable + scope.window); seq++) {
                List<List<ModelStep.Certificate>> without = List.copyOf(shown);
                shown.addAll(product(without, proven(model, seq, view)));
            }
            shown.forEach(prepared -> lies.add(new ModelStep.ViewChangeSummary(r, view, stable, prepared)));
        }
        return lies;
    }

    private List<ModelStep.Certificate> proven(ProtocolModel model, long seq, long below) {
        List<ModelStep.Certificate> proven = new ArrayList<>();
        for (long view = 0; view < below; view++) {
            for (String batch : digests()) {
                if (model.sentMessages.prepared(new SentMessages.SlotId(view, seq), batch)) {
                    proven.add(new ModelStep.Certificate(seq, view, batch));
                }
            }
        }
        return proven;
    }
}
