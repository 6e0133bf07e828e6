package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * A stored body in which references replace the bytes that its file already contains. Entries commit to the expanded body,
 * so references need no trust, and may differ between copies.
 *
 * @param tail the bytes after the last reference
 */
record CompactBody(List<Reference> references, Bytes tail) {
    /** Limits the reads that an untrusted source can demand for one body. */
    static final int REFERENCES_MAX = 128;

    private static final int REFERENCE_BYTES = 2 * Integer.BYTES + Long.BYTES;

    /** A range in a file of bodies. */
    record Extent(long offset, int length) {}

    /** Stands for {@code prefix}, followed by the content of {@code target}. */
    record Reference(Bytes prefix, Extent target) {}

    Stream<Extent> targets() {
        return references.stream().map(Reference::target);
    }

    /** Returns the size of all targets in the units of {@link IndexRecord#referencedBlocks}. */
    int referencedBlocks() {
        long bytes = references.stream().mapToLong(next -> next.target.length).sum();
        return (int) ((bytes + IndexRecord.BLOCK_BYTES - 1) / IndexRecord.BLOCK_BYTES);
    }

    /** Returns the parts to store, with {@code rest} after the tail. Without references, they are the plain body. */
    List<Bytes> encode(List<Bytes> rest) {
        List<Bytes> parts = new ArrayList<>();
        WireWriter table = new WireWriter();
        for (Reference reference : references) {
            parts.add(reference.prefix);
            table.u32(reference.prefix.size());
            table.i64(reference.target.offset);
            table.u32(reference.target.length);
        }
        parts.add(tail);
        parts.addAll(rest);
        if (!references.isEmpty()) {
            table.u8(references.size());
            parts.add(table.toBytes());
        }
        return parts;
    }

    /** Decodes any stored body. If it is malformed, the result expands to zeros, which match no entry. */
    static CompactBody decode(IndexRecord record, Bytes stored) {
        if (!record.isCompact() || stored.size() < record.length()) {
            return new CompactBody(List.of(), stored);
        }
        int count = stored.isEmpty() ? 0 : Byte.toUnsignedInt(stored.get(stored.size() - 1));
        int tableStart = stored.size() - 1 - count * REFERENCE_BYTES;
        if (count > REFERENCES_MAX || tableStart < 0) {
            return zeros(stored.size());
        }
        try {
            WireReader in = new WireReader(stored.view(tableStart, stored.size()));
            List<Reference> references = new ArrayList<>();
            int position = 0;
            while (references.size() < count) {
                Bytes prefix = stored.view(position, position + in.u32("prefix", tableStart - position));
                position += prefix.size();
                references.add(
                        new Reference(prefix, new Extent(in.i64("offset"), in.u32("length", LedgerBody.BYTES_MAX))));
            }
            CompactBody body = new CompactBody(references, stored.view(position, tableStart));
            boolean isValid = body.referencedBlocks() == record.referencedBlocks()
                    && references.stream().allMatch(next -> next.target.offset <= record.offset() - next.target.length);
            return isValid ? body : zeros(stored.size());
        } catch (MalformedMessage e) {
            return zeros(stored.size());
        }
    }

    private static CompactBody zeros(int size) {
        return new CompactBody(List.of(), Bytes.wrap(new byte[size]));
    }

    /** Returns the plain body, given the content of each target. */
    Bytes expand(List<Bytes> contents) {
        if (references.isEmpty()) {
            return tail;
        }
        WireWriter out = new WireWriter();
        for (int i = 0; i < references.size(); i++) {
            out.raw(references.get(i).prefix);
            out.raw(contents.get(i));
        }
        out.raw(tail);
        return out.toBytes();
    }
}
