package io.pbft.simulator.check;

import io.pbft.crypto.Bytes;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.ResultBudget;
import io.pbft.simulator.linear.HistoryEntry;
import io.pbft.simulator.linear.Linearizability;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.KeyModel;
import io.pbft.simulator.workload.Specification;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Records client operations and their results, and checks linearizability in two ways. A per-key search uses no
 * information from the replicas, and a replay of the agreed log needs no search. Not thread-safe.
 */
public final class ClientHistory {
    /** The number of search steps per key after which the result is unknown. */
    private static final long SEARCH_STEPS_MAX = 200_000;

    /** One operation. {@code returnedAt} is {@link HistoryEntry#NEVER} until its reply arrives. */
    private static final class Invocation {
        final int client;
        final Call call;
        final boolean sentAsFastRead;
        final long invokedAt;
        /** The highest sequence number in any reply at the time of invocation. The operation cannot precede it. */
        final long minSeq;

        long returnedAt = HistoryEntry.NEVER;
        Optional<KeyModel.Response> response = Optional.empty();
        /** The last executed sequence number when the reply arrived, if known. The operation cannot be later. */
        long lastExecutedAtReturn;
        /** The sequence number in the reply, or 0 if the operation was not ordered. */
        long seq;

        Invocation(int client, Call call, boolean sentAsFastRead, long invokedAt, long minSeq) {
            this.client = client;
            this.call = call;
            this.sentAsFastRead = sentAsFastRead;
            this.invokedAt = invokedAt;
            this.minSeq = minSeq;
        }

        boolean isFastRead() {
            return sentAsFastRead && seq == 0;
        }
    }

    private final ViolationCollector findings;
    private final TreeMap<Long, Invocation> invocations = new TreeMap<>();
    private long highestReplySeq;

    /** The values of each key, once {@link #checkByReplay} has run. */
    private final Map<String, List<ValueVersion>> versions = new HashMap<>();

    /** Whether a true result may reach a client before any correct replica has executed the operation. */
    private final boolean clientsMayBeAhead;

    /** The ordered replies that the agreed log has neither confirmed nor refuted yet. */
    private final List<Invocation> unconfirmed = new ArrayList<>();

    ClientHistory(ViolationCollector findings, boolean clientsMayBeAhead) {
        this.findings = findings;
        this.clientsMayBeAhead = clientsMayBeAhead;
    }

    /**
     * Records an invocation. Operations of Byzantine clients are included, because they may take effect even though
     * their results are unknown.
     */
    void onInvoked(int client, Call call, boolean fast, long now) {
        invocations.putIfAbsent(call.number(), new Invocation(client, call, fast, now, highestReplySeq));
    }

    /** Removes an operation that was not executed and never will be. */
    void onWithdrawn(long number) {
        invocations.remove(number);
    }

    /**
     * Records a reply.
     *
     * @param seq the sequence number in the reply, or 0 if the operation was not ordered
     * @param lastExecuted the last sequence number that any correct replica executed
     */
    void onReturned(long number, KeyModel.Response reply, long now, long seq, long lastExecuted) {
        Invocation record = invocations.get(number);
        if (record == null || record.returnedAt != HistoryEntry.NEVER) {
            findings.report(
                    Check.DURABILITY, "a client accepted a reply for operation " + number + ", which was not pending");
            return;
        }
        record.returnedAt = now;
        record.response = Optional.of(reply);
        record.lastExecutedAtReturn = clientsMayBeAhead ? Long.MAX_VALUE : lastExecuted;
        record.seq = seq;
        highestReplySeq = Math.max(highestReplySeq, seq);
        if (seq > 0) {
            unconfirmed.add(record);
        }
    }

    /** Compares the sequence numbers in replies with the agreed log, as far as the log decides them. */
    void checkPositions(OrderCheck order) {
        unconfirmed.removeIf(record -> {
            long executedSeq = order.seqOf(record.client, record.call.encode()).orElse(0L);
            if (executedSeq == 0 && clientsMayBeAhead && record.seq > order.lastExecutedSeq()) {
                return false;
            }
            if (executedSeq != record.seq) {
                findings.report(
                        Check.DURABILITY,
                        "client " + record.client + " accepted a reply for `" + record.call + "` at sequence number "
                                + record.seq + ", but "
                                + (executedSeq == 0
                                        ? "no correct replica executed it there"
                                        : "correct replicas executed it at " + executedSeq));
            }
            return true;
        });
    }

    /** Returns whether a client has accepted a reply for a sequence number that no correct replica has reached. */
    public boolean hasUnconfirmedReplies() {
        return !unconfirmed.isEmpty();
    }

    /** Returns whether a fast read may reflect a batch that is not in the agreed log yet. */
    private boolean mayBeAheadOfLog(Invocation read, Map<Long, Long> seqByCall, long lastSeq) {
        return clientsMayBeAhead
                && (read.minSeq > lastSeq
                        || invocations.values().stream()
                                .anyMatch(write -> !write.call.isRead()
                                        && write.call.key().equals(read.call.key())
                                        && write.invokedAt <= read.returnedAt
                                        && !seqByCall.containsKey(write.call.number())));
    }

    /** Searches for a linearization of each key's operations. Returns whether every search finished. */
    boolean checkLinearizable() {
        Map<String, List<HistoryEntry<Call, KeyModel.Response>>> byKey = new TreeMap<>();
        for (Invocation r : invocations.values()) {
            byKey.computeIfAbsent(r.call.key(), key -> new ArrayList<>())
                    .add(new HistoryEntry<>(r.client, r.call, r.invokedAt, r.response, r.returnedAt));
        }
        boolean decided = true;
        for (Map.Entry<String, List<HistoryEntry<Call, KeyModel.Response>>> key : byKey.entrySet()) {
            switch (Linearizability.check(new KeyModel(), key.getValue(), SEARCH_STEPS_MAX)) {
                case LINEARIZABLE -> {}
                case UNKNOWN -> decided = false;
                case NOT_LINEARIZABLE ->
                    findings.report(
                            Check.LINEARIZABILITY,
                            "no sequential order explains the results for key " + key.getKey() + ": "
                                    + describe(key.getValue()));
            }
        }
        return decided;
    }

    private static String describe(List<HistoryEntry<Call, KeyModel.Response>> entries) {
        return entries.stream()
                .map(entry -> "`" + entry.input() + "` had "
                        + entry.output().map(Object::toString).orElse("no reply"))
                .collect(Collectors.joining(", "));
    }

    /** Replays the agreed log on the specification and compares each reply with the replayed result. */
    void checkByReplay(List<Effect.Execute> agreed) {
        Map<Long, Long> seqByCall = new HashMap<>();
        Map<Long, KeyModel.Response> replies = new HashMap<>();
        versions.clear();
        for (Effect.Execute batch : agreed) {
            ResultBudget.Meter meter = batch.budget().newMeter();
            for (Effect.OperationCall call : batch.calls()) {
                replayCall(batch.seq(), call, meter, seqByCall, replies, versions);
            }
        }
        for (Invocation record : invocations.values()) {
            if (record.response.isPresent()
                    && record.isFastRead()
                    && !mayBeAheadOfLog(record, seqByCall, agreed.size())) {
                checkFastRead(record);
            }
        }
        checkOrderedReplies(seqByCall, replies);
    }

    private void checkOrderedReplies(Map<Long, Long> seqByCall, Map<Long, KeyModel.Response> replies) {
        for (Invocation record : invocations.values()) {
            if (record.response.isEmpty()
                    || record.isFastRead()
                    || (clientsMayBeAhead && unconfirmed.contains(record))) {
                continue;
            }
            Long executedSeq = seqByCall.get(record.call.number());
            if (executedSeq != null) {
                checkOrderedReply(record, executedSeq, Optional.ofNullable(replies.get(record.call.number())));
            } else {
                findings.report(
                        Check.DURABILITY,
                        "client " + record.client + " accepted a reply for `" + record.call
                                + "`, but no correct replica executed it");
            }
        }
    }

    /** Like {@link #checkByReplay}, but for a custom application. */
    void checkByCustomReplay(Specification specification, List<Effect.Execute> agreed, BudgetCheck budgets) {
        Map<Long, Long> seqByCall = new HashMap<>();
        Map<Long, KeyModel.Response> replies = new HashMap<>();
        List<Invocation> reads = new ArrayList<>(invocations.values());
        reads.removeIf(record -> record.response.isEmpty() || !record.isFastRead());
        removeMatchingReads(specification, 0, reads);
        for (Effect.Execute batch : agreed) {
            ResultBudget.Meter meter = batch.budget().newMeter();
            specification.startBatch(batch, budgets.timerCount(batch.seq()));
            for (Effect.OperationCall call : batch.calls()) {
                Optional<KeyModel.Response> reply = specification.apply(batch, call, meter);
                Optional<Call> decoded = Call.decode(call.operation());
                if (reply.isPresent()
                        && decoded.isPresent()
                        && seqByCall.putIfAbsent(decoded.get().number(), batch.seq()) == null) {
                    replies.put(decoded.get().number(), reply.get());
                }
            }
            removeMatchingReads(specification, batch.seq(), reads);
        }
        // Report the causes before the symptoms that clients saw.
        specification.findings().forEach(finding -> findings.report(Check.REPLAY, finding));
        checkOrderedReplies(seqByCall, replies);
        reads.removeIf(read -> mayBeAheadOfLog(read, seqByCall, agreed.size()));
        for (Invocation read : reads) {
            reportRead(read);
        }
    }

    private void reportRead(Invocation read) {
        findings.report(
                Check.REPLAY,
                "client " + read.client + " accepted " + read.response.orElseThrow() + " for `" + read.call
                        + "`, which matches no state from sequence number " + read.minSeq
                        + (clientsMayBeAhead ? " on" : " to " + read.lastExecutedAtReturn));
    }

    /** Removes the reads whose result matches the state after {@code seq}. */
    private static void removeMatchingReads(Specification specification, long seq, List<Invocation> reads) {
        reads.removeIf(read -> read.minSeq <= seq
                && seq <= read.lastExecutedAtReturn
                && read.response.equals(Optional.of(specification.query(read.client, read.call, seq))));
    }

    /** The value of a key from a sequence number on. */
    private record ValueVersion(long seq, Optional<String> value) {}

    private static void replayCall(
            long seq,
            Effect.OperationCall executed,
            ResultBudget.Meter meter,
            Map<Long, Long> seqByCall,
            Map<Long, KeyModel.Response> replies,
            Map<String, List<ValueVersion>> versions) {
        Optional<Call> call = Call.decode(executed.operation());
        if (call.isEmpty()) {
            return;
        }
        List<ValueVersion> ofKey = versions.computeIfAbsent(call.get().key(), key -> new ArrayList<>());
        Optional<String> before = ofKey.isEmpty() ? Optional.empty() : ofKey.get(ofKey.size() - 1).value;
        KeyModel.Outcome outcome = KeyModel.run(call.get(), before);
        if (!meter.tryCharge(
                executed.client(), Bytes.utf8(outcome.response().text()).size())) {
            return;
        }
        ofKey.add(new ValueVersion(seq, outcome.value()));
        if (seqByCall.putIfAbsent(call.get().number(), seq) == null) {
            replies.put(call.get().number(), outcome.response());
        }
    }

    private void checkOrderedReply(Invocation record, long executedSeq, Optional<KeyModel.Response> expected) {
        if (!record.response.equals(expected)) {
            findings.report(
                    Check.REPLAY,
                    "client " + record.client + " accepted " + record.response.orElseThrow() + " for `" + record.call
                            + "`, but replaying the log gives "
                            + expected.map(Object::toString).orElse("no result"));
        }
        if (executedSeq < record.minSeq) {
            findings.report(
                    Check.REPLAY,
                    "`" + record.call + "` was executed at sequence number " + executedSeq
                            + ", but it was submitted after a reply for sequence number " + record.minSeq);
        }
    }

    /**
     * Checks an unordered read. It must match a state between the last reply before its invocation and the last
     * execution before its return.
     */
    private void checkFastRead(Invocation record) {
        String actual = record.response.map(KeyModel.Response::text).orElse("");
        if (!hadResult(record.call.key(), actual, record.minSeq, record.lastExecutedAtReturn)) {
            reportRead(record);
        }
    }

    /** Returns whether a read of the key has this result in some replayed state from {@code minSeq} to {@code maxSeq}. */
    boolean hadResult(String key, String actual, long minSeq, long maxSeq) {
        List<ValueVersion> ofKey = versions.getOrDefault(key, List.of());
        boolean possible = false;
        for (int i = -1; i < ofKey.size(); i++) {
            long from = i < 0 ? 0 : ofKey.get(i).seq;
            long to = i + 1 < ofKey.size() ? ofKey.get(i + 1).seq - 1 : Long.MAX_VALUE;
            Optional<String> value = i < 0 ? Optional.empty() : ofKey.get(i).value;
            // A value that was overwritten in the same batch was never visible, and has from > to.
            possible |= Math.max(from, minSeq) <= Math.min(to, maxSeq) && isReadResultOf(value, actual);
        }
        return possible;
    }

    /** Returns the highest sequence number in a reply that a client accepted before this time. */
    long highestSeqAcknowledgedBefore(long micros) {
        return invocations.values().stream()
                .filter(call -> call.returnedAt < micros)
                .mapToLong(call -> call.seq)
                .max()
                .orElse(0);
    }

    private static boolean isReadResultOf(Optional<String> value, String actual) {
        return KeyModel.run(new Call(0, "get", "-", "", ""), value)
                .response()
                .text()
                .equals(actual);
    }

    /** Returns the number of operations that received a reply. */
    public long replyCount() {
        return invocations.values().stream().filter(r -> r.response.isPresent()).count();
    }
}
