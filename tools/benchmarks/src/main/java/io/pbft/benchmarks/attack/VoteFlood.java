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
 * Floods all peers with distinct votes for upcoming sequence numbers, so that a peer cannot discard them without
 * verifying their signatures.
 *
 * <p>The votes are generated on an idle-priority thread. The rest of the replica keeps its normal priority, because a
 * lagging replica would vote on old sequence numbers, which its peers can discard cheaply.
 */
final class VoteFlood {
    private static final int VOTES_PER_TICK_MAX = 512;

    private final Config config;
    private final Sealer sealer;
    private final Outbox outbox;
    private final boolean forged;
    private final Supplier<Vote> lastVote;
    private final Signature invalidSignature;
    private final Thread thread = new Thread(this::generateVotes, "storm");
    private final BlockingQueue<Signed<?>> generatedVotes = new ArrayBlockingQueue<>(VOTES_PER_TICK_MAX);

    /** @param lastVote supplies the replica's most recent legitimate vote */
    VoteFlood(Config config, Sealer sealer, Outbox outbox, boolean forged, Supplier<Vote> lastVote) {
        this.config = config;
        this.sealer = sealer;
        this.outbox = outbox;
        this.forged = forged;
        this.lastVote = lastVote;
        this.invalidSignature =
                corruptSignature(sealer.seal(lastVote.get()).message().signature());
        thread.setDaemon(true);
    }

    private Signed<?> createVote(long number) {
        Vote now = lastVote.get();
        long view = now.view();
        long seq = now.seq() + 1 + number / 2 % (config.parameters().window() / 4);
        Digest digest = Digest.of(Bytes.utf8("storm " + number));
        Statement vote = number % 2 == 0
                ? new Prepare(view, seq, digest, config.self())
                : new Commit(view, seq, digest, config.self());
        return forged ? new Signed<>(vote, invalidSignature) : sealer.seal(vote).message();
    }

    /** Returns an invalid signature that differs from the given one by one bit. */
    static Signature corruptSignature(Signature signature) {
        byte[] bytes = signature.toByteArray();
        bytes[1] ^= 1;
        return Signature.copyOf(bytes, 0, bytes.length);
    }

    void start() {
        thread.start();
    }

    private void generateVotes() {
        IdleCpuPriority.lowerThisThread();
        try {
            for (long number = 0; ; number++) {
                generatedVotes.put(createVote(number));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Sends the generated votes. Must run on the core thread, because the outbox records outgoing votes and is not
     * thread-safe.
     */
    void broadcastGenerated() {
        for (int left = generatedVotes.size(); left > 0; left--) {
            outbox.broadcast(generatedVotes.remove());
        }
    }

    void stop() {
        thread.interrupt();
    }
}
