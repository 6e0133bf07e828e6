package io.pbft.protocol.repair;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.stream.LongStream;

/**
 * A repair with the data that a replica needs to execute it without its peers. The approvals sign that data through
 * digests.
 *
 * @param base the certificate of {@link Repair#baseSeq}
 * @param batches the batches that {@link Repair#batches} lists, by sequence number
 * @param keptEntries the ledger's entries between the base and the kept state, whose frontier commits to them
 * @param outcomes outcomes of the surviving batches. Their certificates authenticate them, so the approvals need not
 */
public record RepairFile(
        ApprovedRepair approved,
        CheckpointCertificate base,
        Map<Long, PreparedBatch> batches,
        List<KeptEntry> keptEntries,
        OutcomeHistory outcomes) {

    /** The first bytes of the file. */
    public static final Bytes MAGIC = Bytes.utf8("PBFT REPAIR 1\n");

    /** The content of one entry of the ledger. */
    public record KeptEntry(long seq, long timeMillis, Batch batch, List<ReplyLeaf> leaves) {
        public LedgerEntry entry() {
            List<Digest> hashes = leaves.stream()
                    .map(leaf -> MerkleTree.leafHash(Codec.encodeLeaf(leaf)))
                    .toList();
            return new LedgerEntry(
                    seq, timeMillis, batch.digest(), MerkleTree.of(hashes).root(), leaves.size());
        }
    }

    public RepairFile {
        batches = Collections.unmodifiableMap(new TreeMap<>(batches));
        keptEntries = List.copyOf(keptEntries);
    }

    /** Returns the value of {@link Repair#batches} for these batches, which must all follow {@code baseSeq}. */
    public static List<Digest> digests(long baseSeq, Map<Long, PreparedBatch> batches) {
        long last = batches.keySet().stream().max(Long::compare).orElse(baseSeq);
        return LongStream.rangeClosed(baseSeq + 1, Math.min(last, baseSeq + Limits.WINDOW_MAX))
                .mapToObj(batches::get)
                .map(prepared ->
                        prepared == null ? Digest.ZERO : prepared.batch().digest())
                .toList();
    }

    public Repair repair() {
        return approved.repair();
    }

    public RepairFile withApprovals(List<Approval> approvals) {
        return new RepairFile(new ApprovedRepair(repair(), approvals), base, batches, keptEntries, outcomes);
    }

    /** Returns this repair with a different permission, and therefore without approvals. */
    public RepairFile permitting(Repair.Loss loss) {
        return new RepairFile(
                new ApprovedRepair(repair().permitting(loss), List.of()), base, batches, keptEntries, outcomes);
    }

    /** Returns the batches, other than null requests, that the repair replaces with null requests. */
    public List<PreparedBatch> dropped() {
        return batches.values().stream()
                .filter(each -> each.certificate().seq() >= repair().firstDroppedSeq()
                        && !each.batch().isNull())
                .toList();
    }

    /** Returns the first sequence number that the repair executes again, but whose batch is missing. */
    public OptionalLong firstGap() {
        return LongStream.range(repair().startSeq() + 1, repair().firstDroppedSeq())
                .filter(seq -> !batches.containsKey(seq))
                .findFirst();
    }

    public Bytes encode() {
        WireWriter out = new WireWriter();
        out.raw(MAGIC);
        out.raw(approved.encode());
        out.bytes(Bytes.wrap(Codec.encode(base)));
        out.list(batches.values(), prepared -> {
            out.bytes(Bytes.wrap(Codec.encode(prepared.certificate())));
            prepared.batch().put(out);
        });
        out.list(keptEntries, kept -> {
            out.i64(kept.seq());
            out.i64(kept.timeMillis());
            kept.batch().put(out);
            out.list(kept.leaves(), leaf -> out.raw(Codec.encodeLeaf(leaf)));
        });
        if (!outcomes.equals(OutcomeHistory.EMPTY)) {
            outcomes.put(out);
        }
        out.digest(out.digest());
        return out.toBytes();
    }

    /** @throws MalformedMessage if the file is corrupt, or its data does not match its repair */
    public static RepairFile decode(Bytes file) {
        int end = file.size() - Digest.SIZE;
        if (!file.startsWith(MAGIC)
                || end < MAGIC.size()
                || !Digest.of(file.view(0, end)).isAt(file, end)) {
            throw new MalformedMessage(MalformedMessage.Reason.TRUNCATED, "it is not an intact repair file");
        }
        WireReader in = new WireReader(file.view(MAGIC.size(), end));
        ApprovedRepair approved = ApprovedRepair.read(in);
        CheckpointCertificate base = Codec.decodeCheckpointCertificate(in.bytes("base", end));
        Map<Long, PreparedBatch> batches = new TreeMap<>();
        Repair.readList(
                        in,
                        each -> new PreparedBatch(
                                Codec.decodePreparedCertificate(each.bytes("certificate", end)), Batch.read(each)))
                .forEach(prepared -> batches.put(prepared.certificate().seq(), prepared));
        List<KeptEntry> entries = Repair.readList(
                in,
                each -> new KeptEntry(
                        each.i64("seq"),
                        each.i64("time"),
                        Batch.read(each),
                        Repair.readList(each, Codec::readLedgerLeaf)));
        OutcomeHistory outcomes = in.remaining() > 0 ? OutcomeHistory.read(in) : OutcomeHistory.EMPTY;
        in.requireEnd();
        if (base.seq() != approved.repair().baseSeq()
                || approved.encode().size() > Repair.BYTES_MAX
                || !digests(base.seq(), batches).equals(approved.repair().batches())
                || batches.values().stream()
                        .anyMatch(each -> each.certificate().seq() <= base.seq()
                                || !each.certificate()
                                        .digest()
                                        .equals(each.batch().digest()))) {
            throw new MalformedMessage(MalformedMessage.Reason.OUT_OF_RANGE, "its data does not match its repair");
        }
        return new RepairFile(approved, base, batches, entries, outcomes);
    }
}
