package io.pbft.client.core;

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
 * How far the cluster had come when this client asked: one question to all replicas, shared by all who want to know.
 *
 * <p>A replica answers once it has executed everything that it had promised COMMIT for when the question came. Of the
 * numbers that the replicas name, the one whose rank from below is the size of a quorum counts. It and those below are
 * a quorum, so one of them is of a correct replica that had promised COMMIT for whatever anybody had been told of by
 * then. A replica that names a number too high is outvoted once the others have answered.
 *
 * <p>Some of the others may always be slower than the next question comes. So one question that no correct replica has reached
 * yet stays open beside the last one, until it is: all correct replicas answer it at some time, and they are a quorum.
 *
 * <p>NOT thread-safe.
 */
final class Horizon {
    private static final long UNANSWERED = -1;

    /** Questions that are open at the same time, each with an id of its own: a replica answers the last one of an id. */
    static final int IDS = 2;

    /** All replicas, asked at one moment. NOT thread-safe. */
    static final class Question {
        final long number;
        private final long id;
        private final Quorum quorum;
        private long askedTick;

        /** What each replica has executed, or {@link #UNANSWERED}. */
        private final long[] executed;

        private Question(long number, long id, Replicas replicas, long askedTick) {
            this.number = number;
            this.id = id;
            this.quorum = replicas.quorum();
            this.askedTick = askedTick;
            this.executed = new long[replicas.end()];
            // Before the first question it is as if one had been answered.
            Arrays.fill(executed, number == 0 ? 0 : UNANSWERED);
        }

        boolean isAnswered() {
            return Arrays.stream(executed).filter(seq -> seq != UNANSWERED).count() >= quorum.quorum();
        }

        /** Whatever anybody had been told of when this was asked stands up to here. To be asked once it is answered. */
        long seq() {
            return Arrays.stream(executed)
                    .filter(seq -> seq != UNANSWERED)
                    .sorted()
                    .skip(quorum.quorum() - 1L)
                    .findFirst()
                    .orElseThrow();
        }

        /** A correct replica has executed this much. */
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

    /** An earlier one that is open still, as some replicas have not answered it. */
    private @Nullable Question slow;

    /** A correct replica has executed this much, by the answers to all questions. */
    private long reached;

    /** Somebody wants to know how far it is at a later moment than that of the last question. */
    private boolean again;

    /** @param firstId of {@link #IDS} that nobody else uses */
    Horizon(Supplier<Config> config, Replicas replicas, long firstId) {
        this.config = config;
        this.replicas = replicas;
        this.firstId = firstId;
        this.last = new Question(0, firstId, replicas, 0);
    }

    /** Others are members now, and are asked the last question too. */
    void regroup() {
        slow = null;
        last = new Question(last.number, last.id, replicas, last.askedTick);
    }

    boolean isAnswerTo(long askedId) {
        return askedId >= firstId && askedId < firstId + IDS;
    }

    /** The next question that is asked from now on, as soon as it may be. */
    long wantLater(long tick, Effects out) {
        again = true;
        long next = last.number + 1;
        askAgain(tick, out);
        return next;
    }

    /** Time has passed: asks anew now and then, and repeats what was lost. */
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
     * Asks the next question, where somebody wants it and the last one is answered. All whom this client can reach get
     * some time to be heard: one that names a number too high may be among those that were first.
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

    /** @return the question, where this is the replica's first answer to one that is open */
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
