package io.pbft.client.core.events;

import io.pbft.client.core.Config;
import io.pbft.client.core.Effect;
import io.pbft.client.core.Effects;
import io.pbft.client.core.Replicas;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Place;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.Follow;
import java.util.Arrays;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Determines the horizon: a sequence number that covers every operation that had completed when the client asked. One
 * query goes to all replicas and is shared by all subscriptions.
 *
 * <p>A replica replies once it has executed everything for which it had sent COMMIT when the query arrived. For quorum
 * size q, the horizon is the q-th lowest reported sequence number. The q replies up to that value form a quorum, so one
 * of them is from a correct replica that had sent COMMIT for every result that any client had seen. An inflated value
 * is outvoted once the remaining replicas have replied.
 *
 * <p>Some replicas may always reply after the next query has started. Therefore one earlier query stays open alongside
 * the latest one until a correct replica is known to have reached its horizon. This eventually happens, because all
 * correct replicas reply and they form a quorum.
 *
 * <p>Not thread-safe.
 */
final class Horizon {
    private static final long UNANSWERED = -1;

    /** The number of concurrent queries. Each needs its own ID, because a replica answers only the latest per ID. */
    static final int IDS = 2;

    /** One query to all replicas, with their replies. Not thread-safe. */
    static final class Question {
        final long number;
        private final long id;
        private final Quorum quorum;
        private long askedTick;

        /** Each replica's last executed sequence number, or {@link #UNANSWERED}. */
        private final long[] executed;

        private Question(long number, long id, Replicas replicas, long askedTick) {
            this.number = number;
            this.id = id;
            this.quorum = replicas.quorum();
            this.askedTick = askedTick;
            this.executed = new long[replicas.end()];
            // Query 0 is a placeholder that counts as answered.
            Arrays.fill(executed, number == 0 ? 0 : UNANSWERED);
        }

        boolean isAnswered() {
            return Arrays.stream(executed).filter(seq -> seq != UNANSWERED).count() >= quorum.quorum();
        }

        /** Returns the horizon for this query. Requires {@link #isAnswered}. */
        long seq() {
            return Arrays.stream(executed)
                    .filter(seq -> seq != UNANSWERED)
                    .sorted()
                    .skip(quorum.quorum() - 1L)
                    .findFirst()
                    .orElseThrow();
        }

        /** Returns a sequence number that at least one correct replica has executed. */
        long reached() {
            return Arrays.stream(executed)
                    .map(seq -> -seq)
                    .sorted()
                    .map(seq -> -seq)
                    .skip(quorum.weak() - 1L)
                    .findFirst()
                    .orElseThrow();
        }
    }

    private final Supplier<Config> config;
    private final Replicas replicas;
    private final long firstId;

    private Question last;

    /** An earlier query that is still open because some replicas have not replied. */
    private @Nullable Question slow;

    /** The highest sequence number that a correct replica is known to have executed, across all queries. */
    private long reached;

    /** Whether a query is needed that starts later than the latest one. */
    private boolean again;

    /** @param firstId the first of {@link #IDS} consecutive IDs that are reserved for this instance */
    Horizon(Supplier<Config> config, Replicas replicas, long firstId) {
        this.config = config;
        this.replicas = replicas;
        this.firstId = firstId;
        this.last = new Question(0, firstId, replicas, 0);
    }

    /** Discards all replies, so that the latest query is repeated for the new membership. */
    void regroup() {
        slow = null;
        last = new Question(last.number, last.id, replicas, last.askedTick);
    }

    boolean isAnswerTo(long askedId) {
        return askedId >= firstId && askedId < firstId + IDS;
    }

    /** Requests a new query as soon as possible, and returns its number. */
    long wantLater(long tick, Effects out) {
        again = true;
        long next = last.number + 1;
        askAgain(tick, out);
        return next;
    }

    /** Starts a new query periodically, and retransmits the unanswered ones. */
    void tick(long tick, Effects out) {
        if (tick - last.askedTick >= config.get().retransmitTicks()) {
            if (last.isAnswered()) {
                again = true;
            } else {
                repeat(last, tick, out);
            }
        }
        if (slow != null && tick - slow.askedTick >= 2L * config.get().retransmitTicks()) {
            repeat(slow, tick, out);
        }
        askAgain(tick, out);
    }

    private void repeat(Question question, long tick, Effects out) {
        question.askedTick = tick;
        for (int replica : replicas.allUp()) {
            send(question, replica, out);
        }
    }

    /**
     * Starts the next query if one is needed and the latest has a quorum of replies. Waits briefly for all reachable
     * replicas first, because the earliest replies may include an inflated value.
     */
    void askAgain(long tick, Effects out) {
        boolean heard = replicas.allUp().stream().noneMatch(replica -> last.executed[replica] == UNANSWERED);
        if (!again
                || !last.isAnswered()
                || (!heard && tick - last.askedTick < config.get().fetchTicks())) {
            return;
        }
        again = false;
        if (slow == null && !isReached(last)) {
            slow = last;
        }
        long id = slow == null || slow.id != firstId ? firstId : firstId + 1;
        last = new Question(last.number + 1, id, replicas, tick);
        out.add(new Effect.AsksHorizon(last.number));
        repeat(last, tick, out);
    }

    private boolean isReached(Question question) {
        return question.isAnswered() && question.seq() <= reached;
    }

    void onUp(int replica, Effects out) {
        if (slow != null) {
            send(slow, replica, out);
        }
        if (last.number > 0) {
            send(last, replica, out);
        }
    }

    private void send(Question question, int replica, Effects out) {
        if (question.executed[replica] == UNANSWERED) {
            out.add(new Effect.Send(
                    replica,
                    new Follow(
                            question.id,
                            question.number,
                            Bytes.EMPTY,
                            Bytes.EMPTY,
                            Place.NOW,
                            0,
                            true,
                            false,
                            replicas.era())));
        }
    }

    /** Records a replica's first reply to an open query and returns that query. Returns empty for any other reply. */
    Optional<Question> onAnswer(int from, Events answer) {
        Question asked = slow != null && slow.number == answer.nonce() ? slow : last;
        if (asked.number != answer.nonce() || asked.executed[from] != UNANSWERED) {
            return Optional.empty();
        }
        asked.executed[from] = answer.upTo().seq();
        if (asked.isAnswered()) {
            reached = Math.max(reached, asked.reached());
        }
        if (slow != null && isReached(slow)) {
            slow = null;
        }
        return Optional.of(asked);
    }
}
