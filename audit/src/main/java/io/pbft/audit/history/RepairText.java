package io.pbft.audit.history;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.protocol.repair.Repair;
import io.pbft.replica.ledger.IndexRecord;
import io.pbft.support.text.Json;
import java.time.Instant;
import java.util.List;

/** Describes the ledger's entry of a repair. */
public final class RepairText {
    private RepairText() {}

    public static String line(IndexRecord record, ApprovedRepair approved) {
        return Instant.ofEpochMilli(record.entry().timeMillis()) + "  seq "
                + record.entry().seq() + "  " + approved.repair().describe() + ". Approved by "
                + String.join(", ", signers(approved));
    }

    public static ObjectNode toJson(IndexRecord record, ApprovedRepair approved) {
        Repair repair = approved.repair();
        ObjectNode document = Json.object()
                .put("entry", record.index())
                .put("seq", record.entry().seq())
                .put("timeMillis", record.entry().timeMillis())
                .put("description", repair.describe());
        ObjectNode fields = document.putObject("repair")
                .put("digest", repair.digest().toHex())
                .put("service", repair.service())
                .put("baseSeq", repair.baseSeq())
                .put("firstDroppedSeq", repair.firstDroppedSeq());
        repair.kept()
                .ifPresent(kept -> fields.put("keptSeq", kept.seq())
                        .put("keptRoot", kept.root().toHex()));
        if (repair.permittedLoss() != Repair.Loss.NONE) {
            fields.put("permittedLoss", repair.permittedLoss().name());
        }
        signers(approved).forEach(fields.putArray("approvedBy")::add);
        return document;
    }

    private static List<String> signers(ApprovedRepair approved) {
        return approved.approvals().stream()
                .map(each -> each.signerKey().toString())
                .toList();
    }
}
