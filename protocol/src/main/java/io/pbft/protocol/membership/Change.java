package io.pbft.protocol.membership;

import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * One change of who is registered, as administrators sign it. It names what it replaces: where that has changed since,
 * it does nothing, so that an old copy is useless.
 *
 * @param next what is to be there; its {@link Registration#number} is that of what was there, 0 where there was nothing
 * @param validUntilMillis the agreed time after which it does nothing, in milliseconds since 1970
 */
public record Change(Registration next, long validUntilMillis) {
    private static final byte[] DOMAIN = "pbft.change.v1".getBytes(StandardCharsets.US_ASCII);

    /**
     * An administrator's signature under a change. Who it is, the key tells; whether that is an administrator, execution
     * asks the state.
     */
    public record Approval(PublicKey by, Signature signature) {}

    /** A change and who approved it. */
    public record Approved(Change change, List<Approval> approvals) {
        public Approved {
            approvals = List.copyOf(approvals);
        }

        /** Whether each signature is that of the key beside it, and all keys are different ones in ascending order. */
        public boolean isSigned(Digest clusterId, SignatureScheme scheme) {
            return Approvals.hold(change.payload(clusterId), approvals, scheme)
                    && change.next().hasValidKey(scheme);
        }
    }

    /** The bytes that an administrator signs. */
    byte[] payload(Digest clusterId) {
        WireWriter content = new WireWriter();
        put(content);
        return Approvals.payload(DOMAIN, clusterId, Digest.of(content.toBytes()));
    }

    /** This change, signed by these administrators. */
    public Approved approve(Digest clusterId, List<Signer> signers) {
        return new Approved(this, Approvals.sign(payload(clusterId), signers));
    }

    private void put(WireWriter out) {
        next.put(out);
        out.i64(validUntilMillis);
    }

    static void put(WireWriter out, Approved approved) {
        approved.change().put(out);
        Approvals.put(out, approved.approvals());
    }

    static Approved read(WireReader in) {
        Change change = new Change(Registration.read(in), in.i64("validUntilMillis"));
        return new Approved(change, Approvals.read(in));
    }
}
