package io.pbft.protocol.repair;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The outcomes and certificates after a stable checkpoint, as journals contain them. They may belong to several chains. */
public record OutcomeHistory(List<OutcomeRecord> records, List<OutcomeCertificate> certificates) {
    public static final OutcomeHistory EMPTY = new OutcomeHistory(List.of(), List.of());

    public OutcomeHistory {
        records = List.copyOf(records);
        certificates = List.copyOf(certificates);
    }

    /** Returns the highest sequence number with an outcome, or 0. */
    public long lastComputedSeq() {
        return records.stream().mapToLong(OutcomeRecord::seq).max().orElse(0);
    }

    /** Returns the highest sequence number with a certificate, or 0. */
    public long lastCertifiedSeq() {
        return certificates.stream().mapToLong(OutcomeCertificate::seq).max().orElse(0);
    }

    /** Returns the outcomes that a certificate covers, in order. The caller must have verified the certificates. */
    public List<OutcomeRecord> certifiedRecords() {
        Map<Digest, OutcomeRecord> remaining = new TreeMap<>();
        records.forEach(record -> remaining.put(record.digest(), record));
        List<OutcomeRecord> certified = new ArrayList<>();
        for (OutcomeCertificate certificate : certificates) {
            OutcomeRecord next = remaining.remove(certificate.digest());
            while (next != null) {
                certified.add(next);
                next = remaining.remove(next.parent());
            }
        }
        certified.sort(Comparator.comparingLong(OutcomeRecord::seq));
        return certified;
    }

    public void put(WireWriter out) {
        out.list(records, record -> out.bytes(record.encoding()));
        out.list(certificates, certificate -> out.bytes(Bytes.wrap(Codec.encode(certificate))));
    }

    public static OutcomeHistory read(WireReader in) {
        return new OutcomeHistory(
                Repair.readList(in, each -> OutcomeRecord.of(each.bytes("outcome", each.remaining()))),
                Repair.readList(
                        in, each -> Codec.decodeOutcomeCertificate(each.bytes("certificate", each.remaining()))));
    }
}
