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
 * A change to one registration, in the form that administrators sign. It names the registration that it replaces and
 * has no effect if that one has changed since, which prevents replays.
 *
 * @param registration the new registration. Its {@link Registration#configuration} is that of the replaced registration, or
 *     0 if there is none
 * @param validUntilMillis the agreed time at which the change expires, in milliseconds since 1970
 */
public record Change(Registration registration, long validUntilMillis) {
    private static final byte[] SIGNING_DOMAIN = "pbft.change.v1".getBytes(StandardCharsets.US_ASCII);

    /** A signature on a change. Execution checks the replicated state for whether the key is an administrator's. */
    public record Approval(PublicKey signerKey, Signature signature) {}

    /** A change with its approvals. */
    public record Approved(Change change, List<Approval> approvals) {
        public Approved {
            approvals = List.copyOf(approvals);
        }

        /** Returns whether the signatures are valid and strictly ordered by key, and the new key is valid. */
        public boolean isSigned(Digest clusterId, SignatureScheme scheme) {
            return Approvals.areValid(change.signingPayload(clusterId), approvals, scheme)
                    && change.registration().hasValidKey(scheme);
        }
    }

    /** Returns the bytes that an administrator signs. */
    byte[] signingPayload(Digest clusterId) {
        return Approvals.signingPayload(SIGNING_DOMAIN, clusterId, this::put);
    }

    /** Signs this change with the given administrators' keys. */
    public Approved approve(Digest clusterId, List<Signer> signers) {
        return new Approved(this, Approvals.sign(signingPayload(clusterId), signers));
    }

    private void put(WireWriter out) {
        registration.put(out);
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
