package io.pbft.protocol.membership;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** Creates, verifies and encodes administrators' signatures, for example on a {@link Change} or a {@link Plan}. */
public final class Approvals {
    private Approvals() {}

    /** Returns the bytes that administrators sign for the change that {@code encoder} writes. */
    public static byte[] signingPayload(byte[] domain, Digest clusterId, Consumer<WireWriter> encoder) {
        WireWriter content = new WireWriter();
        encoder.accept(content);
        return signingPayload(domain, clusterId, Digest.of(content.toBytes()));
    }

    /** Returns the bytes that administrators sign for the change with this digest. */
    public static byte[] signingPayload(byte[] domain, Digest clusterId, Digest content) {
        byte[] payload = new byte[domain.length + 2 * Digest.SIZE];
        System.arraycopy(domain, 0, payload, 0, domain.length);
        clusterId.copyTo(payload, domain.length);
        content.copyTo(payload, domain.length + Digest.SIZE);
        return payload;
    }

    static List<Approval> sign(byte[] payload, List<Signer> signers) {
        List<Approval> approvals = new ArrayList<>();
        for (Signer signer : signers) {
            approvals.add(new Approval(signer.publicKey(), signer.sign(payload)));
        }
        approvals.sort((a, b) -> a.signerKey().encoded().compareTo(b.signerKey().encoded()));
        return approvals;
    }

    /** Returns whether the list is non-empty, its keys are strictly ascending and every signature is valid. */
    static boolean areValid(byte[] payload, List<Approval> approvals, SignatureScheme scheme) {
        Bytes previous = Bytes.EMPTY;
        for (Approval approval : approvals) {
            if (approval.signerKey().encoded().compareTo(previous) <= 0
                    || !scheme.verify(approval.signerKey(), payload, approval.signature())) {
                return false;
            }
            previous = approval.signerKey().encoded();
        }
        return !approvals.isEmpty();
    }

    public static void put(WireWriter out, List<Approval> approvals) {
        out.list(approvals, approval -> {
            Registration.putKey(out, approval.signerKey());
            out.signature(approval.signature());
        });
    }

    public static List<Approval> read(WireReader in) {
        return in.list(
                "approvals",
                Administrators.MAX,
                PublicKey.SIZE + Signature.SIZE,
                () -> new Approval(Registration.readKey(in), in.signature("signature")));
    }
}
