package io.pbft.cli.governance;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.Feature;
import io.pbft.support.CliException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Base64;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/** Reads and verifies the descriptors, geneses and approvals that other organizations have sent. */
final class Documents {
    private static final int APPROVAL_BYTES = Digest.SIZE + PublicKey.SIZE + Signature.SIZE;
    private static final Pattern BASE64_SIGNATURE = Pattern.compile("[A-Za-z0-9+/]{86}==");

    private Documents() {}

    static Descriptor descriptor(Path file) {
        return descriptor(file, TextBlock.read(file, TextBlock.Kind.DESCRIPTOR));
    }

    static List<Descriptor> descriptors(List<Path> files) {
        return files.stream()
                .flatMap(file -> TextBlock.readAll(file, TextBlock.Kind.DESCRIPTOR).stream()
                        .map(block -> descriptor(file, block)))
                .distinct()
                .toList();
    }

    private static Descriptor descriptor(Path file, TextBlock block) {
        Descriptor.Signed signed = block.decode(file, TextBlock.Kind.DESCRIPTOR, Descriptor.Signed::decode);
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
            boolean hasLoweredGeneration =
                    genesis.era().predecessor().isPresent() && !Feature.LAYER_CHECKS.isInitialIn(genesis.clusterId());
            if (genesis.era().number() > 0
                    || hasLoweredGeneration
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

    /**
     * Reads and verifies the distinct approvals of {@code payload}, which comes from {@code subject}. Each file must have at
     * least one, and may also quote approvals of something else.
     */
    static List<Approval> approvals(List<Path> files, Path subject, byte[] payload) {
        Set<Approval> approvals = new LinkedHashSet<>();
        for (Path file : files) {
            List<Bytes> matching = TextBlock.readAll(file, TextBlock.Kind.APPROVAL).stream()
                    .map(block -> block.decode(file, TextBlock.Kind.APPROVAL, Documents::requireApprovalSize))
                    .filter(content -> Digest.of(payload).isAt(content, 0))
                    .toList();
            if (matching.isEmpty()) {
                throw CliException.failed(file + " approves something other than " + subject + ". Nothing was changed");
            }
            matching.forEach(content -> approvals.add(verifiedApproval(file, content, payload)));
        }
        return List.copyOf(approvals);
    }

    static Bytes requireApprovalSize(Bytes content) {
        if (content.size() != APPROVAL_BYTES) {
            throw new IllegalArgumentException("expected " + APPROVAL_BYTES + " bytes, found " + content.size());
        }
        return content;
    }

    private static Approval verifiedApproval(Path file, Bytes content, byte[] payload) {
        PublicKey key = new PublicKey(content.slice(Digest.SIZE, Digest.SIZE + PublicKey.SIZE));
        Signature signature = Signature.copyOf(content, Digest.SIZE + PublicKey.SIZE);
        if (!new Ed25519().verify(key, payload, signature)) {
            throw CliException.failed("the signature in " + file + " is invalid. Nothing was changed");
        }
        return new Approval(key, signature);
    }

    /** Reads an external signer's output, which is a raw signature or any text that contains one in Base64. */
    static Signature signature(Path file) {
        byte[] bytes = TextBlock.readBounded(file);
        if (bytes.length != Signature.SIZE) {
            // Undo line wrapping and UTF-16. A misread is harmless, because the caller verifies the signature.
            String text = new String(bytes, StandardCharsets.ISO_8859_1).replaceAll("[\\s\\x00]", "");
            List<String> found = BASE64_SIGNATURE
                    .matcher(text)
                    .results()
                    .map(MatchResult::group)
                    .distinct()
                    .toList();
            if (found.size() != 1) {
                throw TextBlock.error(
                        file,
                        "expected one Ed25519 signature, as 64 raw bytes or 88 characters of Base64, found "
                                + found.size());
            }
            bytes = Base64.getDecoder().decode(found.get(0));
        }
        return Signature.copyOf(bytes, 0, bytes.length);
    }
}
