package io.pbft.protocol.message;

import io.pbft.protocol.Limits;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.membership.RecoveryAgents;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * Identifies a large request. A backup sends it instead of forwarding the request, which the primary usually has.
 *
 * @param first the number of the request's first operation
 * @param operations the number of operations in the request
 * @param wanted true if this is the primary's response that it needs the request
 */
public record Notice(int client, long epoch, long first, int operations, boolean wanted) implements Message {
    public static Notice of(Request request) {
        return new Notice(
                request.client(),
                request.epoch(),
                request.first(),
                request.operations().size(),
                false);
    }

    public Notice asWanted() {
        return new Notice(client, epoch, first, operations, true);
    }

    public void put(WireWriter out) {
        out.u32(client);
        out.i64(epoch);
        out.i64(first);
        out.u32(operations);
        out.bool(wanted);
    }

    public static Notice read(WireReader in) {
        return new Notice(
                in.u32("client", RecoveryAgents.LAST_ID),
                in.i64("epoch"),
                in.i64("first"),
                in.u32("operations", Limits.REQUEST_OPERATIONS_MAX),
                in.bool("wanted"));
    }

    @Override
    public MessageType type() {
        return MessageType.NOTICE;
    }
}
