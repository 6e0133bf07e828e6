package io.pbft.client.service;

import io.pbft.client.Certificate;
import io.pbft.client.Receipt;
import io.pbft.client.Reply;
import java.util.Optional;

/** A decoded result of a service, with its position in the cluster's history. */
public final class Answer<R> {
    private final R value;
    private final Reply reply;

    Answer(R value, Reply reply) {
        this.value = value;
        this.reply = reply;
    }

    <T> Answer<T> with(T other) {
        return new Answer<>(other, reply);
    }

    public R value() {
        return value;
    }

    /** Returns the sequence number of the result. See {@link Reply#seq()}. */
    public long seq() {
        return reply.seq();
    }

    /** Returns the cluster's agreed time for the result, in milliseconds since the Unix epoch. */
    public long timeMillis() {
        return reply.timeMillis();
    }

    /** Returns the proof of execution, or empty for an unordered read. */
    public Optional<Receipt> receipt() {
        return reply.receipt();
    }

    /** Returns the proof of a {@link io.pbft.client.ReadMode#CERTIFIED} read, or empty for any other call. */
    public Optional<Certificate> certificate() {
        return reply.certificate();
    }

    @Override
    public String toString() {
        return value + " at " + reply.seq();
    }
}
