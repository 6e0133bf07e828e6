package io.pbft.protocol.message;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.function.Consumer;

/**
 * The encoded outcome of a batch, with its position in a chain. Create it with {@link #of}.
 *
 * @param parent the digest of the previous outcome, or {@link Digest#ZERO} for the first
 * @param batch the digest of the batch as the ledger records it
 * @param digest covers all other components, and therefore the whole chain
 * @param encoding the first three components, followed by the {@link #body}
 */
public record OutcomeRecord(long seq, Digest parent, Digest batch, Digest digest, Bytes encoding) {
    private static final Bytes DOMAIN = Bytes.utf8("pbft.outcome.v1");
    private static final int HEADER_BYTES = Long.BYTES + 2 * Digest.SIZE;

    public static OutcomeRecord of(long seq, Digest parent, Digest batch, Consumer<WireWriter> body) {
        return of(WireWriter.encodeExactly(out -> {
            out.i64(seq);
            out.digest(parent);
            out.digest(batch);
            body.accept(out);
        }));
    }

    public static OutcomeRecord of(Bytes encoding) {
        WireReader in = WireReader.ofViews(encoding);
        return new OutcomeRecord(
                in.i64("seq"), in.digest("parent"), in.digest("batch"), Digest.ofBoth(DOMAIN, encoding), encoding);
    }

    public Bytes body() {
        return encoding.view(HEADER_BYTES, encoding.size());
    }
}
