package io.pbft.simulator.world;

import io.pbft.protocol.Link;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Held;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.RequestNotice;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.SpreadRequest;
import org.jspecify.annotations.Nullable;

/** Finds the signed statement that a message transmits, such as the PRE-PREPARE of a proposed batch. */
public final class SignedPart {
    private SignedPart() {}

    /** Returns null if the message is unsigned, even if it contains a certificate or a batch of signed requests. */
    public static @Nullable Signed<?> of(Message message) {
        return switch (message) {
            case Signed<?> signed -> signed;
            case ProposedBatch proposed -> proposed.prePrepare();
            case Outline outline -> outline.prePrepare();
            case SpreadRequest spread -> spread.request();
            case Reply reply -> reply.root();
            case ReplyFetch _,
                    Refusal _,
                    ReadRequest _,
                    ReadReply _,
                    Status _,
                    Decision _,
                    StableProof _,
                    BatchFetch _,
                    BatchBody _,
                    StateFetch _,
                    StateNodes _,
                    Link _,
                    Held _,
                    RequestNotice _,
                    FollowRequest _,
                    Events _ -> null;
        };
    }
}
