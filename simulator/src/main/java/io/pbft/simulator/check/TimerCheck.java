package io.pbft.simulator.check;

import io.pbft.protocol.message.Batch;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Promise;
import java.util.ArrayList;
import java.util.List;

/** Checks that timers cause no traffic before their deadlines, and fire at the first opportunity (rule: due timers). */
final class TimerCheck {
    /** The agreed time and the earliest deadline after a batch. */
    private record Times(long agreedMillis, long nextTimerMillis) {}

    private final ViolationCollector findings;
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
        timesBySeq.add(new Times(batch.timeMillis(), executed.nextTimerMillis()));
    }

    /** Returns the earliest deadline after the agreed log. */
    long nextTimerMillis() {
        return timesBySeq.get(timesBySeq.size() - 1).nextTimerMillis();
    }
}
