package io.pbft.protocol.message;

import io.pbft.protocol.Limits;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * Identifies a large request. A backup sends it instead of forwarding the request, which the primary usually has.
 *
 * @param firstNumber the number of the request's first operation
 * @param operationCount the number of operations in the request
 * @param isFetch true if this is the primary's response that it needs the request
 */
public record RequestNotice(int client, long epoch, long firstNumber, int operationCount, boolean isFetch)
        implements Message {
    public static RequestNotice of(Request request) {
        return new RequestNotice(
                request.client(),
                request.epoch(),
                request.firstNumber(),
                request.operations().size(),
                false);
    }

    public RequestNotice asFetch() {
        return new RequestNotice(client, epoch, firstNumber, operationCount, true);
    }

    public void put(WireWriter out) {
        out.u32(client);
        out.i64(epoch);
        out.i64(firstNumber);
        out.u32(operationCount);
        out.bool(isFetch);
    }

    public static RequestNotice read(WireReader in) {
        return new RequestNotice(
                in.u32("client", RecoveryAgentIds.LAST_ID),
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
