package io.pbft.simulator.workload;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.QuotaChange;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.ResultBudget;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Predicts the results of {@link QuotaApplication} without the replicas' accounting code. It rejects exactly the writes that
 * raise their client's usage above its quota, so a client within its quota must never be rejected. It also checks that the
 * clients with quotas together never grow the state by more than the sum of their quotas. Not thread-safe.
 */
public final class QuotaModel implements Specification {
    private static final int TIMERS_PER_OPERATION = 8;

    /** The sizes of a value's entry, of a timer's entry without its content, and of its index entry. Keys have two bytes. */
    private static final int VALUE_BYTES = SizeLimit.ENTRY_BYTES + 2;

    private static final int TIMER_BYTES = VALUE_BYTES + 25;
    private static final int INDEX_BYTES = VALUE_BYTES + 15;

    private record PendingTimer(long dueMillis, int client, Call call) {}

    /** The part of the model that a failed operation rolls back. */
    private static final class Contents {
        /** The size of each value by its key, and of each timer by its client and name. */
        final Map<String, Long> sizes = new TreeMap<>();

        /** The usage of each client that has a quota. It may be negative until the operation ends. */
        final Map<Integer, Long> usage = new TreeMap<>();

        final TreeSet<PendingTimer> timers = new TreeSet<>(Comparator.comparingLong(PendingTimer::dueMillis)
                .thenComparingInt(PendingTimer::client)
                .thenComparing(timer -> timer.call().key()));

        long growthUnderQuotas;

        Contents copy() {
            Contents copy = new Contents();
            copy.sizes.putAll(sizes);
            copy.usage.putAll(usage);
            copy.timers.addAll(timers);
            copy.growthUnderQuotas = growthUnderQuotas;
            return copy;
        }

        /** Changes the size of an entry, unless the client's quota forbids it. */
        boolean tryResize(int client, String entry, long size) {
            long growth = size - sizes.getOrDefault(entry, 0L);
            Long used = usage.get(client);
            if (used != null && growth > 0 && used + growth > QuotaApplication.QUOTA_BYTES) {
                return false;
            }
            sizes.put(entry, size);
            if (used != null) {
                usage.put(client, used + growth);
                growthUnderQuotas += growth;
            }
            return true;
        }

        boolean tryWrite(int client, Call call) {
            long size = call.verb().equals("delete") ? 0 : VALUE_BYTES + Long.parseLong(call.firstArgument());
            return tryResize(client, call.key(), size);
        }

        void fireTimers(long timeMillis) {
            for (int i = 0;
                    i < TIMERS_PER_OPERATION
                            && !timers.isEmpty()
                            && timers.first().dueMillis() <= timeMillis;
                    i++) {
                PendingTimer timer = timers.first();
                timers.remove(timer);
                String entry = timer.client() + timer.call().key();
                tryResize(timer.client(), entry, 0);
                if (!tryWrite(timer.client(), timer.call())) {
                    tryResize(timer.client(), entry, TIMER_BYTES + QuotaApplication.QUOTA_EXCEEDED.length());
                }
            }
        }

        boolean trySetTimer(int client, Call call, long timeMillis) {
            timers.removeIf(
                    timer -> timer.client() == client && timer.call().key().equals(call.key()));
            timers.add(new PendingTimer(timeMillis + QuotaApplication.TIMER_DELAY.toMillis(), client, call));
            return tryResize(
                    client,
                    client + call.key(),
                    TIMER_BYTES + INDEX_BYTES + call.encode().size());
        }

        KeyModel.Response sizeResponse() {
            return new KeyModel.Response(
                    false,
                    Long.toString(
                            sizes.values().stream().mapToLong(Long::longValue).sum()));
        }
    }

    private final List<String> findings = new ArrayList<>();
    private Contents contents = new Contents();
    private long revision;

    QuotaModel() {}

    @Override
    public Optional<KeyModel.Response> apply(
            Effect.Execute batch, Effect.OperationCall call, ResultBudget.Meter meter) {
        if (call.client() >= Administrators.FIRST_ID) {
            if (AdminOperation.decode(call.operation()) instanceof ApprovedChange(QuotaChange change, var _)) {
                setQuota(change);
            }
            return Optional.empty();
        }
        Contents next = contents.copy();
        KeyModel.Response response = QuotaApplication.decode(call.operation())
                .map(decoded -> run(next, call.client(), decoded, batch.timeMillis()))
                .orElse(new KeyModel.Response(true, QuotaApplication.INVALID_OPERATION));
        if (!meter.tryCharge(call.client(), Bytes.utf8(response.text()).size())) {
            return Optional.empty();
        }
        if (!response.failed()) {
            next.usage.replaceAll((client, used) -> Math.max(0, used));
            contents = next;
        }
        if (contents.growthUnderQuotas > contents.usage.size() * QuotaApplication.QUOTA_BYTES) {
            findings.add("at sequence number " + batch.seq() + ", the growth of " + contents.growthUnderQuotas
                    + " bytes exceeds the sum of the quotas");
        }
        return Optional.of(response);
    }

    private void setQuota(QuotaChange change) {
        if (change.revision() == revision) {
            revision++;
            contents.usage.putIfAbsent(change.client(), 0L);
        }
    }

    private static KeyModel.Response run(Contents next, int client, Call call, long timeMillis) {
        next.fireTimers(timeMillis);
        boolean fits =
                call.verb().equals("later") ? next.trySetTimer(client, call, timeMillis) : next.tryWrite(client, call);
        return fits ? next.sizeResponse() : new KeyModel.Response(true, QuotaApplication.QUOTA_EXCEEDED);
    }

    @Override
    public KeyModel.Response query(int client, Call call) {
        return contents.sizeResponse();
    }

    @Override
    public List<String> findings() {
        return findings;
    }
}
