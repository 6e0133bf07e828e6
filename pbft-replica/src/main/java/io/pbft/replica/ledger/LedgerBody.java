package io.pbft.replica.ledger;

import io.pbft.checkpoint.ServiceTimers;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The batch and the outcomes that an entry commits to. A stored leaf omits the sequence number and the time, because
 * they are those of the entry.
 *
 * @param leaves the reply leaves, in the order of the entry's outcome root
 * @param repair the repair that follows the null request in the entry of a repair. Its signatures are not verified
 */
public record LedgerBody(Batch batch, List<ReplyLeaf> leaves, Optional<ApprovedRepair> repair) {
    private static final int LEAF_BYTES = Integer.BYTES + 2 * Long.BYTES + 2 * Digest.SIZE + 1;

    static final int BYTES_MAX =
            Limits.BATCH_BYTES_MAX + (Limits.BATCH_OPERATIONS_MAX + ServiceTimers.FIRED_PER_BATCH_MAX) * LEAF_BYTES;

    /**
     * An operation that has an outcome. Its bytes are a view of the batch, and are empty for a {@link FiredTimer}.
     *
     * @param key the client's key, unless the batch lists no keys, or lists the same operation with two keys
     */
    public record Operation(ReplyLeaf leaf, Bytes bytes, Optional<PublicKey> key) {}

    private record Ordered(Bytes bytes, Optional<PublicKey> key) {}

    private record OperationId(int client, long epoch, long number, Digest digest) {}

    /** Only an entry without outcomes can be a repair. */
    static int bytesMax(LedgerEntry entry) {
        return BYTES_MAX + (entry.outcomeCount() == 0 ? Repair.BYTES_MAX : 0);
    }

    /** Returns the encoding in parts, so that a batch that is still in its frame is not copied. */
    static List<Bytes> encode(Batch batch, Bytes encodedLeaves) {
        Bytes cached = batch.cachedEncoding();
        if (cached != null) {
            return List.of(cached, encodedLeaves);
        }
        WireWriter out = WireWriter.scratch();
        batch.put(out);
        return List.of(out.toBytes(), encodedLeaves);
    }

    static Bytes encodeLeaves(List<ReplyLeaf> leaves) {
        WireWriter out = WireWriter.scratch();
        for (ReplyLeaf leaf : leaves) {
            out.u32(leaf.client());
            out.i64(leaf.epoch());
            out.i64(leaf.number());
            out.digest(leaf.operation());
            out.raw(leaf.outcome().code());
            out.digest(leaf.result());
        }
        return out.toBytes();
    }

    /**
     * Decodes a body, and checks it against the digests in its entry.
     *
     * @throws LedgerException if it does not match
     */
    public static LedgerBody decode(IndexRecord record, Bytes stored) {
        LedgerEntry entry = record.entry();
        if (stored.size() < record.length()) {
            throw record.invalidBody("the body is missing or truncated").because(LedgerException.Cause.MISSING);
        }
        int batchBytes = stored.size() - entry.outcomeCount() * LEAF_BYTES;
        if (batchBytes < 0 || !Digest.of(stored.view(0, batchBytes)).equals(entry.batch())) {
            throw record.invalidBody("the batch does not match the digest in its entry");
        }
        try {
            WireReader in = WireReader.ofViews(stored);
            Batch batch = Batch.read(in);
            boolean isRepair = batch.equals(Batch.NULL) && entry.outcomeCount() == 0 && in.remaining() > 0;
            Optional<ApprovedRepair> repair = isRepair ? Optional.of(ApprovedRepair.read(in)) : Optional.empty();
            List<ReplyLeaf> leaves = new ArrayList<>();
            List<Digest> hashes = new ArrayList<>();
            for (int i = 0; i < entry.outcomeCount(); i++) {
                ReplyLeaf leaf = readLeaf(in, entry);
                leaves.add(leaf);
                hashes.add(MerkleTree.leafHash(Codec.encodeLeaf(leaf)));
            }
            in.requireEnd();
            if (!MerkleTree.of(hashes).root().equals(entry.outcomeRoot())) {
                throw record.invalidBody("the outcomes do not match the root in their entry");
            }
            return new LedgerBody(batch, leaves, repair);
        } catch (MalformedMessage e) {
            throw record.invalidBody("the body is malformed: " + e.getMessage());
        }
    }

    private static ReplyLeaf readLeaf(WireReader in, LedgerEntry entry) {
        return new ReplyLeaf(
                in.u32("client", Integer.MAX_VALUE),
                in.i64("epoch"),
                in.i64("number"),
                entry.seq(),
                entry.timeMillis(),
                in.digest("operation"),
                Codec.readOutcome(in),
                in.digest("result"));
    }

    /**
     * Pairs each leaf with its operation. Ordered operations that execution skipped, such as duplicates, have no leaf.
     *
     * @throws LedgerException if a leaf belongs to no operation of the batch
     */
    public List<Operation> operations(IndexRecord record) {
        Map<OperationId, Ordered> ordered = new HashMap<>();
        for (int r = 0; r < batch.requests().size(); r++) {
            Request request = batch.requests().get(r).statement();
            Optional<PublicKey> key = batch.keys().isEmpty()
                    ? Optional.empty()
                    : Optional.of(batch.keys().get(r));
            for (int i = 0; i < request.operations().size(); i++) {
                Bytes bytes = request.operation(i);
                ordered.merge(
                        new OperationId(request.client(), request.epoch(), request.firstNumber() + i, Digest.of(bytes)),
                        new Ordered(bytes, key),
                        (first, second) -> first.equals(second) ? first : new Ordered(bytes, Optional.empty()));
            }
        }
        List<Operation> operations = new ArrayList<>(leaves.size());
        for (ReplyLeaf leaf : leaves) {
            Ordered match = leaf.client() == FiredTimer.CLIENT
                    ? new Ordered(Bytes.EMPTY, Optional.empty())
                    : ordered.get(new OperationId(leaf.client(), leaf.epoch(), leaf.number(), leaf.operation()));
            if (match == null) {
                throw record.invalidBody(
                        "client " + leaf.client() + " has an outcome for an operation that is not in the batch");
            }
            operations.add(new Operation(leaf, match.bytes(), match.key()));
        }
        return operations;
    }
}
