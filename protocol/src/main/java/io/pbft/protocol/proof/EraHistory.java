package io.pbft.protocol.proof;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Link;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.proof.EraProofChain.ProofResponse;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Stores any number of era transition proofs in a backup or next to a receipt. They are divided into pages of about
 * {@link EraProofChain#BYTES_MAX} bytes, so that readers and writers hold only one page in memory.
 *
 * <pre>
 * each page   size (4), an {@link EraProofChain} answer, its SHA-256 (32)
 * end         0 (4)
 * </pre>
 */
public final class EraHistory {
    private EraHistory() {}

    /** Lazily divides consecutive links into pages. Each page has all successions, because any link may need them. */
    public static Iterable<ProofResponse> splitIntoPages(Iterable<Link> proofs, List<Succession> successions) {
        return () -> {
            Iterator<Link> left = proofs.iterator();
            return singleUseIterable(() -> left.hasNext()
                            ? Optional.of(new ProofResponse(nextPage(left), successions))
                            : Optional.empty())
                    .iterator();
        };
    }

    private static List<Link> nextPage(Iterator<Link> proofs) {
        List<Link> page = new ArrayList<>();
        long bytes = 0;
        while (proofs.hasNext() && bytes < EraProofChain.BYTES_MAX && page.size() < EraProofChain.PROOFS_MAX) {
            Link proof = proofs.next();
            page.add(proof);
            bytes += Codec.encode(proof).length;
        }
        return page;
    }

    /** Returns the pages that {@code next} supplies until it is empty. A second iteration continues after the first. */
    public static Iterable<ProofResponse> singleUseIterable(Supplier<Optional<ProofResponse>> next) {
        Iterator<ProofResponse> pages = Stream.generate(next)
                .takeWhile(Optional::isPresent)
                .map(Optional::get)
                .iterator();
        return () -> pages;
    }

    public static void write(DataOutputStream out, ProofResponse page) throws IOException {
        Bytes content = EraProofChain.encode(page);
        out.writeInt(content.size());
        out.write(content.toByteArray());
        out.write(Digest.of(content).toBytes().toByteArray());
    }

    public static void writeEnd(DataOutputStream out) throws IOException {
        out.writeInt(0);
    }

    /**
     * Reads the next page, or returns empty at the end. The digest reveals corruption even in proofs that the reader skips.
     *
     * @throws MalformedMessage if the page is corrupt
     */
    public static Optional<ProofResponse> read(DataInputStream in) throws IOException {
        int size = in.readInt();
        if (size == 0) {
            return Optional.empty();
        }
        if (size < 0 || size > Limits.FRAME_BYTES_MAX) {
            throw new MalformedMessage(Reason.OUT_OF_RANGE, "a page has an invalid size");
        }
        Bytes content = Bytes.wrap(in.readNBytes(size));
        if (!Digest.of(content).toBytes().equals(Bytes.wrap(in.readNBytes(Digest.SIZE)))) {
            throw new MalformedMessage(Reason.OUT_OF_RANGE, "a page does not match its digest");
        }
        return Optional.of(EraProofChain.decodeResponse(content));
    }
}
