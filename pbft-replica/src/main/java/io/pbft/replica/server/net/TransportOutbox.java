package io.pbft.replica.server.net;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.codec.CompactReplyCodec;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.Reply;
import io.pbft.replica.Outbox;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Encodes messages and queues each on the appropriate transport lane. Thread-safe. */
public final class TransportOutbox implements Outbox {
    private static final Logger LOG = LoggerFactory.getLogger(TransportOutbox.class);

    /** The subset of the transport that the outbox uses. */
    @FunctionalInterface
    public interface Sender {
        boolean send(NodeId to, Lane lane, Bytes frame);

        /** Sends a response on the connection that sent the request with the given ID. */
        default boolean respond(NodeId to, long requestId, Lane lane, Bytes frame) {
            return send(to, lane, frame);
        }

        /** Sends a reply in an encoding that the client can decode. */
        default boolean sendReply(NodeId to, Reply reply) {
            return send(to, lane(reply.type()), Codec.encodeShared(reply));
        }

        /** Adapts a transport. */
        static Sender of(Transport transport) {
            return new Sender() {
                @Override
                public boolean send(NodeId to, Lane lane, Bytes frame) {
                    return transport.send(to, lane, frame);
                }

                @Override
                public boolean respond(NodeId to, long requestId, Lane lane, Bytes frame) {
                    return transport.respond(to, requestId, lane, frame);
                }

                @Override
                public boolean sendReply(NodeId to, Reply reply) {
                    return transport.sendReply(
                            to, () -> CompactReplyCodec.encode(reply), () -> Codec.encodeShared(reply));
                }
            };
        }
    }

    private final List<NodeId> peers;
    private final Sender sender;
    private volatile boolean stopped;

    public TransportOutbox(int self, Members members, Sender sender) {
        this.peers = members.ids().stream()
                .filter(replica -> replica != self)
                .map(NodeId::replica)
                .toList();
        this.sender = sender;
    }

    /** Returns the peers in ascending order. */
    public List<NodeId> peers() {
        return peers;
    }

    @Override
    public void send(NodeId to, Message message) {
        if (message instanceof Reply reply && !stopped) {
            sender.sendReply(to, reply);
            return;
        }
        Bytes frame = Codec.encodeShared(message);
        if (message instanceof Events events && !stopped) {
            // Other processes with the same key did not subscribe, and their builds may not know this message type.
            sender.respond(to, SubscriptionFrame.routingKey(events.id()), lane(message.type()), frame);
        } else {
            send(to, message.type(), frame);
        }
    }

    @Override
    public void broadcast(Message message) {
        Bytes frame = Codec.encodeShared(message);
        for (NodeId to : peers) {
            send(to, message.type(), frame);
        }
    }

    @Override
    public void propose(ProposedBatch proposed, Map<Integer, Outline> outlines) {
        for (NodeId to : peers) {
            Outline outline = outlines.get(to.index());
            send(to, outline == null ? proposed : outline);
        }
    }

    /** Drops all further messages. */
    public void stop() {
        stopped = true;
    }

    private void send(NodeId to, MessageType type, Bytes frame) {
        if (stopped) {
            return;
        }
        try {
            sender.send(to, lane(type), frame);
        } catch (IllegalArgumentException e) {
            // The protocol's limits should make every message fit. If one does not, keep sending the rest.
            LOG.error("a {} for {} was not sent: {}", type, to, e.getMessage());
        }
    }

    /** Gives priority to the messages that restore progress over those that carry load. */
    static Lane lane(MessageType type) {
        return switch (type) {
            case PREPARE,
                    COMMIT,
                    HELD,
                    NOTICE,
                    CHECKPOINT,
                    OUTCOME,
                    VIEW_CHANGE,
                    NEW_VIEW,
                    STATUS,
                    STABLE_PROOF,
                    LINK -> Lane.PRIORITY;
            case REQUEST,
                    PRE_PREPARE,
                    REPLY_ROOT,
                    PROPOSAL,
                    REPLY,
                    REPLY_FETCH,
                    REFUSAL,
                    READ_REQUEST,
                    READ_REPLY,
                    READ_ROOT,
                    CERTIFIED_REPLY,
                    DECISION,
                    BATCH_FETCH,
                    BATCH_BODY,
                    SPREAD,
                    OUTLINE,
                    STATE_FETCH,
                    STATE_NODES,
                    FOLLOW,
                    EVENTS -> Lane.BULK;
        };
    }
}
