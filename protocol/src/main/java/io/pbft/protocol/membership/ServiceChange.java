package io.pbft.protocol.membership;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signer;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * A switch to a different version of the application's state machine, in the form that administrators sign. It names
 * the version that it replaces and has no effect if that version is no longer active, which prevents replays.
 *
 * @param service the name of the service
 * @param validUntilMillis the agreed time at which the change expires, in milliseconds since 1970
 */
public record ServiceChange(String service, int fromVersion, int toVersion, long validUntilMillis)
        implements SignableChange {
    private static final byte[] SIGNING_DOMAIN = "pbft.service.v1".getBytes(StandardCharsets.US_ASCII);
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
    public byte[] signingPayload(Digest clusterId) {
        return Approvals.signingPayload(SIGNING_DOMAIN, clusterId, this::put);
    }

    /** Signs this change with the given administrators' keys. */
    public ApprovedChange<ServiceChange> approve(Digest clusterId, List<Signer> signers) {
        return ApprovedChange.sign(this, clusterId, signers);
    }

    @Override
    public void put(WireWriter out) {
        out.bytes(Bytes.utf8(service));
        out.u32(fromVersion);
        out.u32(toVersion);
        out.i64(validUntilMillis);
    }

    static ApprovedChange<ServiceChange> read(WireReader in) {
        Bytes name = in.bytes("service", NAME_BYTES_MAX);
        if (!Bytes.utf8(name.toUtf8()).equals(name)) {
            throw in.malformed(MalformedMessage.Reason.OUT_OF_RANGE, "service", "UTF-8", name);
        }
        ServiceChange change = new ServiceChange(
                name.toUtf8(),
                in.u32("from", Integer.MAX_VALUE),
                in.u32("to", Integer.MAX_VALUE),
                in.i64("validUntilMillis"));
        return new ApprovedChange<>(change, Approvals.read(in));
    }
}
