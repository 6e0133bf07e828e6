package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.Optional;

/**
 * The contents of the {@code ranges} file, which records how much of the ledger a copy has.
 *
 * @param stored the entries that have been written, including uncertified ones that may differ from the history
 * @param confirmed the entries that are known to belong to the certified history
 * @param newestHead the newest verified head, even if its entries have not arrived yet
 */
record Inventory(EntryRanges stored, EntryRanges confirmed, CheckpointCertificate newestHead) {
    static final Inventory EMPTY = new Inventory(EntryRanges.NONE, EntryRanges.NONE, CheckpointCertificate.GENESIS);

    Inventory withStored(long from, long to) {
        return new Inventory(stored.with(from, to), confirmed, newestHead);
    }

    Inventory withConfirmed(long from, long to) {
        return new Inventory(stored.with(from, to), confirmed.with(from, to), newestHead);
    }

    Bytes encode() {
        WireWriter out = new WireWriter();
        stored.put(out);
        confirmed.put(out);
        out.bytes(Bytes.wrap(Codec.encode(newestHead)));
        out.digest(out.digest());
        return out.toBytes();
    }

    /** Returns empty if the file is missing or corrupt. */
    static Optional<Inventory> decode(Bytes file) {
        int size = file.size() - Digest.SIZE;
        if (size < 0 || !Digest.of(file.view(0, size)).isAt(file, size)) {
            return Optional.empty();
        }
        try {
            WireReader in = new WireReader(file);
            return Optional.of(new Inventory(
                    EntryRanges.read(in),
                    EntryRanges.read(in),
                    Codec.decodeCheckpointCertificate(in.bytes("head", size))));
        } catch (MalformedMessage e) {
            return Optional.empty();
        }
    }
}
