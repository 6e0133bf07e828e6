package io.pbft.cli.governance;

import io.pbft.cli.support.CliException;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.membership.ClusterIds;
import java.nio.file.Path;

/** Reads and verifies the descriptors, geneses and approvals that other organizations have sent. */
final class Documents {
    private static final int APPROVAL_BYTES = Digest.SIZE + PublicKey.SIZE + Signature.SIZE;

    private Documents() {}

    static Descriptor descriptor(Path file) {
        Descriptor.Signed signed = TextBlock.read(file, TextBlock.Kind.DESCRIPTOR, Descriptor.Signed::decode);
        if (!signed.isSigned(new Ed25519())) {
            throw TextBlock.error(
                    file,
                    "its approval key has not signed it. An external signer does that with 'pbft proposal"
                            + " payload' and 'pbft proposal attach'");
        }
        return signed.descriptor();
    }

    static ClusterConfig genesis(Path file, TextBlock block) {
        return block.decode(file, TextBlock.Kind.GENESIS, json -> {
            ClusterConfig genesis = ClusterConfig.parse("genesis", json.toByteArray(), new Ed25519());
            if (!genesis.era()
                            .equals(Era.first(
                                            genesis.clusterId(),
                                            genesis.replicas().size())
                                    .withCharter(genesis.charter())
                                    .withGenesisJars(genesis.era().genesisJars()))
                    || !genesis.charter().exists()
                    || !genesis.clients().isEmpty()
                    || !ClusterIds.hasKnownGenesis(genesis.clusterId())) {
                // The fingerprint omits these values, so a review could not reveal a change to them.
                throw new IllegalArgumentException("expected a genesis that this release or an earlier one has built");
            }
            return genesis;
        });
    }

    /** The file names its payload, which distinguishes an approval of something else from a forgery. */
    static TextBlock approval(byte[] payload, Approval approval) {
        return new TextBlock(
                TextBlock.Kind.APPROVAL,
                Digest.of(payload)
                        .toBytes()
                        .concat(approval.signerKey().encoded())
                        .concat(Bytes.wrap(approval.signature().toByteArray())));
    }

    /** Reads an approval, and checks that it is a valid signature on {@code payload}, which comes from {@code subject}. */
    static Approval approval(Path file, Path subject, byte[] payload) {
        Bytes content = TextBlock.read(file, TextBlock.Kind.APPROVAL, bytes -> {
            if (bytes.size() != APPROVAL_BYTES) {
                throw new IllegalArgumentException("expected " + APPROVAL_BYTES + " bytes, found " + bytes.size());
            }
            return bytes;
        });
        if (!Digest.of(payload).isAt(content, 0)) {
            throw CliException.failed(file + " approves something other than " + subject + ". Nothing was changed");
        }
        PublicKey key = new PublicKey(content.slice(Digest.SIZE, Digest.SIZE + PublicKey.SIZE));
        Signature signature = Signature.copyOf(content, Digest.SIZE + PublicKey.SIZE);
        if (!new Ed25519().verify(key, payload, signature)) {
            throw CliException.failed("the signature in " + file + " is invalid. Nothing was changed");
        }
        return new Approval(key, signature);
    }
}
