package io.pbft.trials.chaos;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Collects the problems of a run, so that a failed check does not hide the results of the others. Thread-safe. */
final class Problems {
    /** Keeps a fault that affects every key from burying the other checks. */
    static final int PER_CHECK_MAX = 3;

    /** A part of the trial. */
    interface Step {
        void run() throws IOException, InterruptedException;
    }

    private final Consumer<Throwable> onNewProblem;
    private final List<Throwable> found = new ArrayList<>();
    private boolean closed;

    Problems(Consumer<Throwable> onNewProblem) {
        this.onNewProblem = onNewProblem;
    }

    /** Runs a step, and records its failure instead of throwing it. Returns whether the step succeeded. */
    boolean attempt(Step step) throws InterruptedException {
        try {
            step.run();
            return true;
        } catch (IOException | RuntimeException e) {
            add(e);
            return false;
        }
    }

    synchronized void add(Throwable problem) {
        boolean known = found.stream().map(Problems::describe).anyMatch(describe(problem)::equals);
        if (!closed && !known && count(checkOf(problem)) < PER_CHECK_MAX) {
            found.add(problem);
            onNewProblem.accept(problem);
        }
    }

    /** Returns the problems in the order of their discovery, and ignores later ones, which the shutdown causes. */
    synchronized List<Throwable> close() {
        closed = true;
        return List.copyOf(found);
    }

    synchronized boolean isEmpty() {
        return found.isEmpty();
    }

    boolean hasFailed(Violation.Check check) {
        return count(check) > 0;
    }

    private synchronized long count(Violation.@Nullable Check check) {
        return found.stream().filter(problem -> checkOf(problem) == check).count();
    }

    /** Returns null for an error of the trial itself. */
    static Violation.@Nullable Check checkOf(Throwable problem) {
        return problem instanceof Violation violation ? violation.check() : null;
    }

    static String describe(Throwable problem) {
        String text =
                problem instanceof Violation ? checkOf(problem) + ": " + problem.getMessage() : problem.toString();
        return text.replace('\n', ' ');
    }
}
