package io.pbft.replica;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.core.Effect;
import java.util.List;
import java.util.Map;

/** What a {@link ReplicaDriver} tells its owner. The driver's thread calls it, and it must not throw. */
public interface DriverListener {
    void note(Effect.Note note);

    /** Two statements of one replica that no correct replica signs both. May come more than once for the same two. */
    void accuse(Signed<?> first, Signed<?> second);

    /** A client signed two requests for one number, which no correct client does. May come for each such request. */
    default void contradicts(int client) {}

    /**
     * A batch comes to another stage: whoever has a clock can tell what takes long. It may skip stages, and come to
     * {@link Stage#PREPARE} again in a new view. One that this replica had no vote in begins at {@link Stage#EXECUTE}.
     * {@link Stage#COMMIT} may come late, when the votes of the others were enough.
     */
    default void enters(long seq, Stage stage) {}

    /**
     * Replies have left: those to a batch, or to a client that asked again for what was executed long ago. On the thread of
     * {@link ReplicaDriver.Seams#replies}.
     */
    default void answered(long seq, int operations) {}

    /**
     * An outline of {@code from} is a proposal again. The owner verifies it as it would if {@code from} had sent it so, and hands
     * it to the driver if it holds.
     */
    default void completes(NodeId from, Proposal proposal) {
        throw new IllegalStateException("nobody verifies what outlines stand for");
    }

    /** Reports an exception that the application's state machine threw. */
    default void failed(OperationFailure failure) {}

    /** A checkpoint is stable, and its state is durable here. */
    default void stable(CheckpointCertificate checkpoint) {}

    /**
     * Who is served from now on, by which keys: only where the replicated state says it.
     *
     * @param successions how the administrators came to their keys, where they have others than at first
     */
    default void serves(Map<Integer, PublicKey> clients, List<Succession> successions) {}

    /**
     * This era is over, and this driver does nothing more. Whoever owns it makes the link durable, and then starts the
     * replica anew, in the next era.
     */
    default void crosses(Link link) {
        throw new IllegalStateException("nobody goes on in the next era");
    }

    /**
     * The driver stopped for good: the disk failed, or because of an internal error. Called once; nothing leaves this
     * replica any more.
     */
    void halted(Throwable cause);
}
