package io.pbft.simulator.check;

import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** Checks that a batch runs a nonempty prefix of each client's calls, and the same timers everywhere (rule: batch budget). */
final class BudgetCheck {
    private final ViolationCollector findings;
    private final Map<Long, Integer> timerCountBySeq = new TreeMap<>();

    BudgetCheck(ViolationCollector findings) {
        this.findings = findings;
    }

    /** Returns the batch without its deferred calls, which {@link OrderCheck} compares between replicas. */
    Effect.Execute onExecuted(int replica, Effect.Execute batch, Input.Executed executed) {
        Integer timers =
                timerCountBySeq.putIfAbsent(batch.seq(), executed.timers().size());
        if (timers != null && timers != executed.timers().size()) {
            report(Check.AGREEMENT, replica, batch, "fired a different number of timers than its peers");
        }
        if (executed.deferredCalls().isEmpty()) {
            return batch;
        }
        Set<Integer> served = new TreeSet<>();
        Set<Integer> deferred = new TreeSet<>();
        List<Effect.OperationCall> calls = new ArrayList<>();
        for (int i = 0; i < batch.calls().size(); i++) {
            int client = batch.calls().get(i).client();
            if (executed.deferredCalls().contains(i)) {
                if (deferred.add(client) && !served.contains(client)) {
                    report(Check.LIVENESS, replica, batch, "deferred the first call of client " + client);
                }
                continue;
            }
            if (deferred.contains(client)) {
                report(Check.VALIDITY, replica, batch, "ran a call of client " + client + " after a deferred one");
            }
            served.add(client);
            calls.add(batch.calls().get(i));
        }
        return new Effect.Execute(
                batch.seq(),
                batch.timeMillis(),
                batch.seed(),
                calls,
                batch.budget(),
                batch.revokedClients(),
                batch.ownership(),
                batch.orderedDigest());
    }

    int timerCount(long seq) {
        return timerCountBySeq.getOrDefault(seq, 0);
    }

    private void report(Check check, int replica, Effect.Execute batch, String text) {
        findings.report(check, "at sequence number " + batch.seq() + ", replica " + replica + " " + text);
    }
}
