package io.pbft.protocol.membership;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * A switch to a different version of the application's state machine, in the form that administrators sign. It names
 * the version that it replaces and has no effect if that version is no longer active, which prevents replays.
 *
 * <p>The result contains the active version. A target version of 0 only queries that version.
 *
 * @param service the name of the service
 * @param validUntilMillis the agreed time at which the change expires, in milliseconds since 1970
 */
public record ServiceChange(String service, int fromVersion, int toVersion, long validUntilMillis)
        implements SignableChange {
    private static final int NAME_BYTES_MAX = 128;

    /**
     * Returns a request that only reads the active version.
     *
     * <p>Clients of 0.2.0 send {@code from = 0} instead, and replicas answer that form only for an outermost service, as
     * 0.2.0 does. Replicas of 0.2.0 reject this form too if the service is wrapped in a layer, and the answer is replicated
     * state. So send it only after every replica has reported the service.
     */
    public static ServiceChange activeVersionQuery(String service, long validUntilMillis) {
        return new ServiceChange(service, 1, 0, validUntilMillis);
    }

    /** Returns whether this request only reads the active version. */
    public boolean isVersionQuery() {
        return toVersion == 0 && !activatesPruning();
    }

    /** Returns whether this change activates {@link Feature#RENEWAL_PRUNING}, which ignores both versions. */
    public boolean activatesPruning() {
        return service.equals(KeyRenewal.PRUNING_SERVICE);
    }

    @Override
    public String signingDomain() {
        return "pbft.service.v1";
    }

    @Override
    public void put(WireWriter out) {
        out.bytes(Bytes.utf8(service));
        out.u32(fromVersion);
        out.u32(toVersion);
        out.i64(validUntilMillis);
    }

    static ServiceChange read(WireReader in) {
        Bytes name = in.bytes("service", NAME_BYTES_MAX);
        if (!Bytes.utf8(name.toUtf8()).equals(name)) {
            throw in.malformed(MalformedMessage.Reason.OUT_OF_RANGE, "service", "UTF-8", name);
        }
        return new ServiceChange(
                name.toUtf8(),
                in.u32("from", Integer.MAX_VALUE),
                in.u32("to", Integer.MAX_VALUE),
                in.i64("validUntilMillis"));
    }
}
