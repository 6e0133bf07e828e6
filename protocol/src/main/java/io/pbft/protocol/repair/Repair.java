package io.pbft.protocol.repair;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.membership.Approvals;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * Defines the state of a stopped cluster at a sequence number that it has not reached.
 *
 * <pre>
 * baseSeq          kept.seq             firstDroppedSeq              resumeSeq
 *    |--- replaced by ---|--- executed again ---|--- null requests ---| the service is suspended,
 *       the kept state                                                  and a quorum signs the state
 * </pre>
 *
 * @param baseSeq a stable checkpoint of {@code era}
 * @param service the name of the pinned jar to suspend, or an empty string for none
 * @param batches the digests of the batches that prepared after {@code baseSeq}, with {@link Digest#ZERO} for a gap
 */
public record Repair(
        Digest clusterId,
        long era,
        long baseSeq,
        long firstDroppedSeq,
        long resumeSeq,
        String service,
        List<Digest> batches,
        Optional<KeptState> kept,
        Loss permittedLoss) {
    /** The loss that the approvers permit. */
    public enum Loss {
        NONE,
        /** Results may be lost if only a replica that does not take part in the repair knows that they were acknowledged. */
        UNKNOWN,
        /** Results may be lost even if a replica knows that it has replied with them. */
        KNOWN
    }

    /** The size limit of a repair with its approvals, which is one entry of the ledger. */
    public static final int BYTES_MAX = 64 << 20;

    private static final int SERVICE_BYTES_MAX = 32;
    private static final List<Loss> LOSS_BY_CODE = List.of(Loss.NONE, Loss.UNKNOWN, Loss.KNOWN);

    /** @throws IllegalArgumentException if the sequence numbers are out of order or the name is invalid */
    public Repair {
        batches = List.copyOf(batches);
        long keptSeq = kept.map(KeptState::seq).orElse(baseSeq);
        if ((kept.isPresent() && keptSeq <= baseSeq)
                || firstDroppedSeq <= keptSeq
                || resumeSeq < firstDroppedSeq
                || resumeSeq <= baseSeq + batches.size()
                || resumeSeq - baseSeq > Limits.WINDOW_MAX) {
            throw new IllegalArgumentException("the sequence numbers of the repair are out of order");
        }
        if (!service.matches("[a-z0-9-]{0," + SERVICE_BYTES_MAX + "}")) {
            throw new IllegalArgumentException("a service's name has only lower-case letters, digits and hyphens");
        }
    }

    /** Creates a repair that permits no loss. */
    public Repair(
            Digest clusterId,
            long era,
            long baseSeq,
            long firstDroppedSeq,
            long resumeSeq,
            String service,
            List<Digest> batches,
            Optional<KeptState> kept) {
        this(clusterId, era, baseSeq, firstDroppedSeq, resumeSeq, service, batches, kept, Loss.NONE);
    }

    public Repair permitting(Loss loss) {
        return new Repair(clusterId, era, baseSeq, firstDroppedSeq, resumeSeq, service, batches, kept, loss);
    }

    /** Returns whether the repair discards a journaled outcome at {@code seq}. A kept state replaces all of them. */
    public boolean dropsOutcome(long seq) {
        return seq >= (kept.isPresent() ? baseSeq + 1 : firstDroppedSeq);
    }

    /** Returns the sequence number of the state from which batches are executed again. */
    public long startSeq() {
        return kept.map(KeptState::seq).orElse(baseSeq);
    }

    public Digest digest() {
        WireWriter out = new WireWriter();
        put(out);
        return out.digest();
    }

    /** Returns the bytes that an approval key or an administrator's key signs. */
    public byte[] signingPayload() {
        return Approvals.signingPayload(Bytes.utf8("pbft.repair.v1").toByteArray(), clusterId, digest());
    }

    /** Describes the effects in one clause. */
    public String describe() {
        return "repair " + digest().toHex()
                + kept.map(state -> " keeps the state " + state.root().toHex() + " for sequence numbers "
                                + (baseSeq + 1) + " to " + state.seq() + ",")
                        .orElse("")
                + " drops the batches from sequence number " + firstDroppedSeq + ", suspends "
                + (service.isEmpty() ? "no service" : "the service " + service) + ", and resumes after " + resumeSeq
                + (permittedLoss == Loss.NONE ? "" : ", with permission to lose acknowledged results");
    }

    void put(WireWriter out) {
        out.digest(clusterId);
        List.of(era, baseSeq, firstDroppedSeq, resumeSeq).forEach(out::i64);
        out.bytes(Bytes.utf8(service));
        out.list(batches, out::digest);
        // Without a permission, this byte is the boolean of release 0.6.0.
        out.u8(2 * LOSS_BY_CODE.indexOf(permittedLoss) + (kept.isPresent() ? 1 : 0));
        kept.ifPresent(state -> state.put(out));
    }

    static Repair read(WireReader in) {
        try {
            Digest clusterId = in.digest("clusterId");
            long era = in.i64("era");
            long baseSeq = in.i64("baseSeq");
            long firstDroppedSeq = in.i64("firstDroppedSeq");
            long resumeSeq = in.i64("resumeSeq");
            String service = in.bytes("service", SERVICE_BYTES_MAX).toUtf8();
            List<Digest> batches = readList(in, each -> each.digest("batch"));
            int flags = in.u8("flags", 2 * LOSS_BY_CODE.size() - 1);
            Optional<KeptState> kept = flags % 2 == 1 ? Optional.of(KeptState.read(in)) : Optional.empty();
            return new Repair(
                    clusterId,
                    era,
                    baseSeq,
                    firstDroppedSeq,
                    resumeSeq,
                    service,
                    batches,
                    kept,
                    LOSS_BY_CODE.get(flags / 2));
        } catch (IllegalArgumentException e) {
            throw new MalformedMessage(MalformedMessage.Reason.OUT_OF_RANGE, String.valueOf(e.getMessage()));
        }
    }

    static <T> List<T> readList(WireReader in, Function<WireReader, T> reader) {
        return in.list("list", Integer.MAX_VALUE, 1, () -> reader.apply(in));
    }
}
