package io.pbft.simulator;

import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.proof.EventChain;
import io.pbft.protocol.repair.Repair;
import io.pbft.simulator.CharterCluster.Violation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Checks that no acknowledged result of a {@link RandomService} is contradicted or lost without a signed permission. Every
 * response of a correct replica counts as acknowledged, because the Byzantine replica could repeat it. Not thread-safe.
 */
final class OutcomeCheck {
    private record Response(int replica, long seq, String subject, String content) {}

    private final List<Response> responses = new ArrayList<>();
    private final List<Predicate<Response>> permissions = new ArrayList<>();
    private final Set<List<Object>> journaledOutcomes = new HashSet<>();
    private final Set<List<Object>> executedBatches = new HashSet<>();
    private final Map<Digest, Bytes> results = new HashMap<>();
    private final Map<Digest, List<Consumer<Bytes>>> awaitingResult = new HashMap<>();
    private long certifiedSeq;
    private long stableSeq;

    void onJournalEntryDurable(int replica, JournalEntry entry) {
        switch (entry.kind()) {
            case OUTCOME -> onOutcomeDurable(replica, OutcomeRecord.of(entry.content()));
            case CONFIRMED -> certifiedSeq = Math.max(certifiedSeq, entry.seq());
            case STABLE ->
                stableSeq = Math.max(
                        stableSeq,
                        Codec.decodeCheckpointCertificate(entry.content()).seq());
            default -> {}
        }
    }

    private void onOutcomeDurable(int replica, OutcomeRecord outcome) {
        if (journaledOutcomes.add(List.of(replica, outcome.digest()))) {
            require(
                    executedBatches.add(List.of(replica, outcome.seq(), outcome.parent(), outcome.batch())),
                    "replica " + replica + " journals two outcomes for the batch at " + outcome.seq());
        }
    }

    /** Few crashes fall between a message and its journal entry, so this check does not wait for one. */
    void onVote(int replica, OutcomeVote vote) {
        require(
                isProven(vote.seq()) || journaledOutcomes.contains(List.of(replica, vote.digest())),
                "replica " + replica + " votes for an outcome at " + vote.seq() + " that is not durable");
    }

    private boolean isProven(long seq) {
        return seq <= Math.max(certifiedSeq, stableSeq);
    }

    void onSent(int replica, Message message) {
        if (message instanceof Reply reply) {
            reply.items().forEach(item -> onReply(replica, item));
        } else if (message instanceof ReadReply read && read.outcome() == Outcome.EXECUTED) {
            String content = read.result().orElseThrow().toUtf8();
            responses.add(new Response(replica, read.seq(), "a read at " + read.seq(), content));
        } else if (message instanceof Events events) {
            events.content().stream()
                    .flatMap(content -> EventChain.decodeLinks(content).stream())
                    .flatMap(link -> link.events().stream())
                    .forEach(event -> addResult(
                            replica,
                            event.place().seq(),
                            isProven(event.place().seq()),
                            "event " + event.place(),
                            event.body()));
        }
    }

    /** A reply with only a digest acknowledges its result too, so it is checked as soon as any reply has that result. */
    private void onReply(int replica, Reply.Item item) {
        long seq = item.leaf().seq();
        boolean wasProven = isProven(seq);
        Digest digest = item.leaf().result();
        item.result().ifPresent(result -> results.put(digest, result));
        awaitingResult
                .computeIfAbsent(digest, first -> new ArrayList<>())
                .add(result -> addResult(
                        replica, seq, wasProven, "session " + item.leaf().epoch(), result));
        if (results.containsKey(digest)) {
            awaitingResult.remove(digest).forEach(check -> check.accept(results.get(digest)));
        }
    }

    private void addResult(int replica, long seq, boolean wasProven, String subject, Bytes result) {
        String content = result.toUtf8();
        if (content.contains(":" + RandomService.END_OF_HISTORY) || content.contains(RandomService.FAILURE)) {
            require(wasProven, "replica " + replica + " reveals " + seq + " before any certificate is durable");
            responses.add(new Response(replica, seq, subject, content));
        }
    }

    /** Records the permission in an approved repair. */
    void permit(Repair repair, IntPredicate hasAccepted) {
        permissions.add(response -> response.seq() >= repair.firstDroppedSeq()
                && response.seq() < repair.resumeSeq()
                && switch (repair.permittedLoss()) {
                    case NONE -> false;
                    case UNKNOWN -> !hasAccepted.test(response.replica());
                    case KNOWN -> true;
                });
    }

    private Stream<Response> bindingResponses() {
        return responses.stream().filter(each -> permissions.stream().noneMatch(permission -> permission.test(each)));
    }

    void requireNoContradiction() {
        Map<String, Response> bySubject = new HashMap<>();
        bindingResponses().forEach(response -> {
            Response first = bySubject.computeIfAbsent(response.subject(), subject -> response);
            if (first.seq() != response.seq() || !first.content().equals(response.content())) {
                throw new Violation("outcomes", "a result is contradicted: " + first + " and " + response);
            }
        });
    }

    /** Compares the responses up to {@code seq} with a state that includes that sequence number. */
    void requireNoLoss(String finalHistory, long seq) {
        bindingResponses().filter(response -> response.seq() <= seq).forEach(response -> {
            int end = response.content().indexOf(RandomService.END_OF_HISTORY);
            if (!finalHistory.regionMatches(0, response.content(), 0, end)) {
                throw new Violation("outcomes", "a result is lost: " + response + " is not in " + finalHistory);
            }
        });
    }

    static void require(boolean holds, String otherwise) {
        if (!holds) {
            throw new Violation("outcomes", otherwise);
        }
    }
}
