package io.pbft.simulator.check;

import io.pbft.checkpoint.ServiceTimers;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.message.Batch;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Promise;
import io.pbft.replica.host.timer.TablePace;
import io.pbft.replica.table.TableChanges;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Checks that timers cause no traffic before their deadlines, and fire at the first opportunity (rule: due timers). */
final class TimerCheck {
    /** The agreed time and the earliest deadline after a batch. */
    private record Times(long agreedMillis, long nextTimerMillis) {}

    private record TableStep(long timeMillis, boolean isIdle) {}

    private final ViolationCollector findings;
    private final Map<String, TableStep> lastSteps = new TreeMap<>();
    private final List<Times> timesBySeq = new ArrayList<>(List.of(new Times(0, Input.Executed.NO_TIMER)));

    TimerCheck(ViolationCollector findings) {
        this.findings = findings;
    }

    void onEffect(int replica, Effect effect) {
        if (effect instanceof Effect.JournalAndSend send
                && send.promise() instanceof Promise.SendPrePrepare propose
                && propose.batch().isTimerBatch()) {
            checkProposedBatch(replica, propose.prePrepare().seq(), propose.batch());
        }
    }

    private void checkProposedBatch(int primary, long seq, Batch batch) {
        if (seq <= timesBySeq.size()) {
            Times before = timesBySeq.get((int) seq - 1);
            if (before.nextTimerMillis() > Math.max(before.agreedMillis(), batch.timeMillis())) {
                findings.report(
                        Check.CALM,
                        "replica " + primary + " proposed a timer batch for sequence number " + seq
                                + ", although no timer was due");
            }
        }
    }

    void onExecuted(Effect.Execute batch, Input.Executed executed) {
        if (batch.seq() != timesBySeq.size()) {
            return;
        }
        boolean isDue = !batch.isNull() && nextTimerMillis() <= batch.timeMillis();
        if (isDue == executed.timers().isEmpty()) {
            findings.report(
                    Check.VALIDITY,
                    executed.timers().size() + " timers fired at sequence number " + batch.seq() + " with timestamp "
                            + batch.timeMillis() + ", but the earliest deadline was " + nextTimerMillis());
        }
        checkTablePace(batch, executed);
        timesBySeq.add(new Times(batch.timeMillis(), executed.nextTimerMillis()));
    }

    /** Checks that background work uses an idle cluster, and otherwise keeps its regular interval (rule: table pace). */
    private void checkTablePace(Effect.Execute batch, Input.Executed executed) {
        boolean isIdle = batch.calls().isEmpty();
        for (Input.TimerResult timer : executed.timers()) {
            FiredTimer fired = FiredTimer.decode(timer.operation());
            if (!fired.name().equals(TableChanges.TIMER_NAME)) {
                continue;
            }
            boolean isStep = timer.result().content().equals(TablePace.UNFINISHED);
            TableStep previous = lastSteps.get(fired.service());
            if (isStep) {
                lastSteps.put(fired.service(), new TableStep(batch.timeMillis(), isIdle));
            }
            if (previous != null
                    && batch.timeMillis() - previous.timeMillis() < ServiceTimers.REPEAT_MILLIS_MIN
                    && (!previous.isIdle() || (isStep && !isIdle))) {
                findings.report(
                        Check.VALIDITY,
                        "background work ran early at sequence number " + batch.seq()
                                + ", although clients were active");
            } else if (isStep && isIdle && executed.nextTimerMillis() > batch.timeMillis() + 1) {
                findings.report(Check.LIVENESS, "background work pauses after the idle sequence number " + batch.seq());
            }
        }
        if (batch.calls().stream().anyMatch(call -> call.admin() != null)) {
            // An activation starts new work, whose first step is due immediately.
            lastSteps.clear();
        }
    }

    /** Returns the earliest deadline after the agreed log. */
    long nextTimerMillis() {
        return timesBySeq.get(timesBySeq.size() - 1).nextTimerMillis();
    }
}
