package io.pbft.simulator.check;

import io.pbft.protocol.message.Batch;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.state.RequestQueue;
import java.util.Map;
import java.util.TreeMap;

/** Checks that no client crowds other clients out of a correct primary's PRE-PREPAREs. Stateless. */
final class FairnessCheck {

    private final ViolationCollector findings;

    FairnessCheck(ViolationCollector findings) {
        this.findings = findings;
    }

    void onEffect(int replica, Effect effect) {
        if (effect instanceof Effect.JournalAndSend journalAndSend
                && journalAndSend.promise() instanceof Promise.SendPrePrepare propose) {
            checkBatch(replica, propose.batch());
        }
    }

    void checkBatch(int replica, Batch batch) {
        Map<Integer, Integer> requests = new TreeMap<>();
        batch.requests().forEach(request -> requests.merge(request.statement().client(), 1, Integer::sum));
        requests.forEach((client, count) -> {
            if (count > RequestQueue.CLIENT_IN_FLIGHT_MAX && requests.size() > 1) {
                findings.report(
                        Check.MEMORY,
                        "replica " + replica + " proposed " + count + " requests of client " + client
                                + " in a batch shared with other clients, but the limit is "
                                + RequestQueue.CLIENT_IN_FLIGHT_MAX);
            }
        });
    }
}
