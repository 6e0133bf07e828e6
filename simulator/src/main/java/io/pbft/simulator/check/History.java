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

/**
 * Records client operations and their results, and checks linearizability in two ways. A per-key search uses no
 * information from the replicas, and a replay of the agreed log needs no search. Not thread-safe.
 */
public final class History {
    /** The number of search steps per key after which the result is unknown. */
    private static final long STEPS_MAX = 200_000;

    /** One operation. {@code returnedAt} is {@link HistoryEntry#NEVER} until its reply arrives. */
    private static final class Invocation {
        final int client;
        final Call call;
        final boolean fast;
        final long invokedAt;
        /** The highest sequence number in any reply at the time of invocation. The operation cannot precede it. */
        final long minSeq;

        long returnedAt = HistoryEntry.NEVER;
        Optional<KeyModel.Response> response = Optional.empty();
        /** The last executed sequence number when the reply arrived. The operation cannot be later than this. */
        long lastExecuted;
        /** The sequence number in the reply, or 0 if the operation was not ordered. */
        long seq;

        Invocation(int client, Call call, boolean fast, long invokedAt, long minSeq) {
            this.client = client;
            this.call = call;
            this.fast = fast;
            this.invokedAt = invokedAt;
            this.minSeq = minSeq;
        }

        boolean isFastRead() {
            return fast && seq == 0;
        }
    }

    private final Findings findings;
    private final TreeMap<Long, Invocation> records = new TreeMap<>();
    private long highestReplySeq;

    History(Findings findings) {
        this.findings = findings;
    }

    /**
     * Records an invocation. Operations of Byzantine clients are included, because they may take effect even though
     * their results are unknown.
     */
    void onInvoked(int client, Call call, boolean fast, long now) {
        records.putIfAbsent(call.number(), new Invocation(client, call, fast, now, highestReplySeq));
    }

    /** Removes an operation that was not executed and never will be. */
    void onWithdrawn(long number) {
        records.remove(number);
    }

    /**
     * Records a reply.
     *
     * @param seq the sequence number in the reply, or 0 if the operation was not ordered
     * @param lastExecuted the last sequence number that any correct replica executed
     */
    void onReturned(long number, KeyModel.Response answer, long now, long seq, long lastExecuted) {
        Invocation record = records.get(number);
        if (record == null || record.returnedAt != HistoryEntry.NEVER) {
            findings.report(Check.DURABILITY, "an answer to operation " + number + ", which does not wait for one");
            return;
        }
        record.returnedAt = now;
        record.response = Optional.of(answer);
        record.lastExecuted = lastExecuted;
        record.seq = seq;
        highestReplySeq = Math.max(highestReplySeq, seq);
    }

    /** Searches for a linearization of each key's operations. Returns whether every search finished. */
    boolean checkLinearizable() {
        Map<String, List<HistoryEntry<Call, KeyModel.Response>>> byKey = new TreeMap<>();
        for (Invocation r : records.values()) {
            byKey.computeIfAbsent(r.call.key(), key -> new ArrayList<>())
                    .add(new HistoryEntry<>(r.client, r.call, r.invokedAt, r.response, r.returnedAt));
        }
        boolean decided = true;
        for (Map.Entry<String, List<HistoryEntry<Call, KeyModel.Response>>> key : byKey.entrySet()) {
            switch (Linearizability.check(new KeyModel(), key.getValue(), STEPS_MAX)) {
                case LINEARIZABLE -> {}
                case UNKNOWN -> decided = false;
                case NOT_LINEARIZABLE ->
                    findings.report(
                            Check.LINEARIZABILITY,
                            "no order explains what clients were told of " + key.getKey() + ": " + key.getValue());
            }
        }
        return decided;
    }

    /** Replays the agreed log on the specification and compares each reply with the replayed result. */
    void replay(List<Effect.Execute> agreed) {
        Map<Long, Long> places = new HashMap<>();
        Map<Long, KeyModel.Response> answers = new HashMap<>();
        Map<String, List<Version>> versions = new HashMap<>();
        for (Effect.Execute batch : agreed) {
            ResultBudget.Meter room = batch.budget().meter();
            for (Effect.OperationCall call : batch.calls()) {
                replayCall(batch.seq(), call, room, places, answers, versions);
            }
        }
        for (Invocation record : records.values()) {
            if (record.response.isPresent() && record.isFastRead()) {
                compareRead(record, versions.getOrDefault(record.call.key(), List.of()));
            }
        }
        compareOrdered(places, answers);
    }

    private void compareOrdered(Map<Long, Long> places, Map<Long, KeyModel.Response> answers) {
        for (Invocation record : records.values()) {
            if (record.response.isEmpty() || record.isFastRead()) {
                continue;
            }
            Long place = places.get(record.call.number());
            if (place != null) {
                compare(record, place, Optional.ofNullable(answers.get(record.call.number())));
            } else {
                findings.report(
                        Check.DURABILITY,
                        "client " + record.client + " was answered, but no correct replica executed " + record.call);
            }
        }
    }

    /** Like {@link #replay}, but for a custom application. */
    void replayOn(Specification specification, List<Effect.Execute> agreed) {
        Map<Long, Long> places = new HashMap<>();
        Map<Long, KeyModel.Response> answers = new HashMap<>();
        List<Invocation> reads = new ArrayList<>(records.values());
        reads.removeIf(record -> record.response.isEmpty() || !record.isFastRead());
        removeMatchingReads(specification, 0, reads);
        for (Effect.Execute batch : agreed) {
            ResultBudget.Meter room = batch.budget().meter();
            for (Effect.OperationCall call : batch.calls()) {
                Optional<KeyModel.Response> answer = specification.apply(batch, call, room);
                Optional<Call> asked = Call.decode(call.operation());
                if (answer.isPresent()
                        && asked.isPresent()
                        && places.putIfAbsent(asked.get().number(), batch.seq()) == null) {
                    answers.put(asked.get().number(), answer.get());
                }
            }
            removeMatchingReads(specification, batch.seq(), reads);
        }
        // Report the causes before the symptoms that clients saw.
        specification.findings().forEach(finding -> findings.report(Check.REPLAY, finding));
        compareOrdered(places, answers);
        for (Invocation read : reads) {
            findings.report(
                    Check.REPLAY,
                    "client " + read.client + " read " + read.response + " with " + read.call
                            + ", which no state between " + read.minSeq + " and " + read.lastExecuted + " gives");
        }
    }

    /** Removes the reads whose result matches the state after {@code seq}. */
    private static void removeMatchingReads(Specification specification, long seq, List<Invocation> reads) {
        reads.removeIf(read -> read.minSeq <= seq
                && seq <= read.lastExecuted
                && read.response.equals(Optional.of(specification.query(read.client, read.call))));
    }

    /** The value of a key from a sequence number on. */
    private record Version(long seq, Optional<String> value) {}

    private static void replayCall(
            long seq,
            Effect.OperationCall executed,
            ResultBudget.Meter room,
            Map<Long, Long> places,
            Map<Long, KeyModel.Response> answers,
            Map<String, List<Version>> versions) {
        Optional<Call> call = Call.decode(executed.operation());
        if (call.isEmpty()) {
            return;
        }
        List<Version> ofKey = versions.computeIfAbsent(call.get().key(), key -> new ArrayList<>());
        Optional<String> before = ofKey.isEmpty() ? Optional.empty() : ofKey.get(ofKey.size() - 1).value;
        KeyModel.Outcome outcome = KeyModel.run(call.get(), before);
        if (!room.tryCharge(
                executed.client(), Bytes.utf8(outcome.response().text()).size())) {
            return;
        }
        ofKey.add(new Version(seq, outcome.value()));
        if (places.putIfAbsent(call.get().number(), seq) == null) {
            answers.put(call.get().number(), outcome.response());
        }
    }

    private void compare(Invocation record, long place, Optional<KeyModel.Response> expected) {
        if (!record.response.equals(expected)) {
            findings.report(
                    Check.REPLAY,
                    "client " + record.client + " was told " + record.response + " of " + record.call
                            + ", the order gives " + expected);
        }
        if (place < record.minSeq) {
            findings.report(
                    Check.REPLAY,
                    record.call + " has its place at " + place + ", before " + record.minSeq
                            + ", which had been answered when it was asked for");
        }
    }

    /**
     * Checks an unordered read. It must match a state between the last reply before its invocation and the last
     * execution before its return.
     */
    private void compareRead(Invocation record, List<Version> versions) {
        String told = record.response.map(KeyModel.Response::text).orElse("");
        boolean possible = false;
        for (int i = -1; i < versions.size(); i++) {
            long from = i < 0 ? 0 : versions.get(i).seq;
            long to = i + 1 < versions.size() ? versions.get(i + 1).seq - 1 : Long.MAX_VALUE;
            Optional<String> value = i < 0 ? Optional.empty() : versions.get(i).value;
            // A value that was overwritten in the same batch was never visible, and has from > to.
            possible |= Math.max(from, record.minSeq) <= Math.min(to, record.lastExecuted) && matches(value, told);
        }
        if (!possible) {
            findings.report(
                    Check.REPLAY,
                    "client " + record.client + " read " + told + " with " + record.call
                            + ", which the key did not hold" + " after " + record.minSeq + " and up to "
                            + record.lastExecuted + ": " + versions);
        }
    }

    private static boolean matches(Optional<String> value, String told) {
        return KeyModel.run(new Call(0, "get", "-", "", ""), value)
                .response()
                .text()
                .equals(told);
    }

    /** Returns the number of operations that received a reply. */
    public long replyCount() {
        return records.values().stream().filter(r -> r.response.isPresent()).count();
    }
}
