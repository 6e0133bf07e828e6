package io.pbft.benchmarks.attack;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Statement;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Vote;
import io.pbft.replica.Outbox;
import io.pbft.replica.core.Config;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.function.Supplier;

/**
 * Votes without end to all other replicas, each another one, for the numbers that they are about to come to: so none can be told
 * from a vote that counts but by its signature.
 *
 * <p>They are made on a thread of the lowest priority. The rest of the replica keeps its own: one that fell behind would vote for
 * numbers that are past, which cost the others nothing.
 */
final class Storm {
    private static final int PER_TICK_MAX = 512;

    private final Config config;
    private final Sealer sealer;
    private final Outbox outbox;
    private final boolean forged;
    private final Supplier<Vote> last;
    private final Signature falseSignature;
    private final Thread thread = new Thread(this::blow, "storm");
    private final BlockingQueue<Signed<?>> made = new ArrayBlockingQueue<>(PER_TICK_MAX);

    /** @param last what this replica voted for last as a correct one */
    Storm(Config config, Sealer sealer, Outbox outbox, boolean forged, Supplier<Vote> last) {
        this.config = config;
        this.sealer = sealer;
        this.outbox = outbox;
        this.forged = forged;
        this.last = last;
        this.falseSignature = damaged(sealer.seal(last.get()).message().signature());
        thread.setDaemon(true);
    }

    private Signed<?> vote(long number) {
        Vote now = last.get();
        long view = now.view();
        long seq = now.seq() + 1 + number / 2 % (config.parameters().window() / 4);
        Digest digest = Digest.of(Bytes.utf8("storm " + number));
        Statement vote = number % 2 == 0
                ? new Prepare(view, seq, digest, config.self())
                : new Commit(view, seq, digest, config.self());
        return forged ? new Signed<>(vote, falseSignature) : sealer.seal(vote).message();
    }

    /** Looks like a signature, and is none. */
    static Signature damaged(Signature signature) {
        byte[] bytes = signature.toByteArray();
        bytes[1] ^= 1;
        return Signature.copyOf(bytes, 0, bytes.length);
    }

    void start() {
        thread.start();
    }

    private void blow() {
        Priority.lowerThisThread();
        try {
            for (long number = 0; ; number++) {
                made.put(vote(number));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Sends what has been made. On the core's thread: the outbox notes the votes that leave, which no other thread may do. */
    void send() {
        for (int left = made.size(); left > 0; left--) {
            outbox.broadcast(made.remove());
        }
    }

    void end() {
        thread.interrupt();
    }
}
