package io.pbft.protocol;

import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import org.jetbrains.annotations.ApiStatus;

/**
 * The limit on how much one client may grow the state.
 *
 * @param usedBytes the net growth that the client has caused since it got a quota, and never negative. It can exceed the
 *     limit, for example after administrators have lowered the limit
 */
public record ClientQuota(int client, long limitBytes, long usedBytes) {
    /** Internal. The size of the encoding. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static final int ENCODED_BYTES = Integer.BYTES + 2 * Long.BYTES;

    /** Internal. Encodes the quota. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public void put(WireWriter out) {
        out.u32(client);
        out.i64(limitBytes);
        out.i64(usedBytes);
    }

    /** Internal. Decodes a quota. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static ClientQuota read(WireReader in) {
        return new ClientQuota(in.u32("client", Limits.CLIENTS_MAX - 1), in.i64("limitBytes"), in.i64("usedBytes"));
    }
}
