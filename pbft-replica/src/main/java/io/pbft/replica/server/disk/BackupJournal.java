package io.pbft.replica.server.disk;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.io.WholeFiles;
import io.pbft.protocol.Limits;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.proof.EraHistory;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.server.config.ServiceBuild;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The batches that a replica's journal holds after the checkpoint of a backup. Nothing in it is verified.
 *
 * @param services the names of the versioned services that the replica ran, so that a replay can detect missing code
 * @param builds the jars that the replica ran, other than pinned ones
 * @param transition the proof of the batches' era, if the previous era signed the checkpoint
 * @param outcomes includes those without a certificate, because a different replica may have confirmed them
 * @param origin empty if the backup is up to date, or from an earlier release
 */
public record BackupJournal(
        List<PreparedBatch> batches,
        List<String> services,
        List<ServiceBuild> builds,
        Optional<EraProofChain.ProofResponse> transition,
        OutcomeHistory outcomes,
        Optional<BackupOrigin> origin) {
    public static final BackupJournal EMPTY = new BackupJournal(
            List.of(), List.of(), List.of(), Optional.empty(), OutcomeHistory.EMPTY, Optional.empty());

    void write(DataOutputStream out) throws IOException {
        out.writeUTF(String.join(",", services));
        out.writeUTF(ServiceBuild.format(builds));
        if (transition.isPresent()) {
            EraHistory.write(out, transition.get());
        } else {
            EraHistory.writeEnd(out);
        }
        out.writeInt(batches.size());
        for (PreparedBatch prepared : batches) {
            BackupFile.put(out, Codec.encode(prepared.certificate()));
            BackupFile.put(out, Codec.encode(prepared.batch()));
        }
        if (origin.isPresent()) {
            WireWriter section = new WireWriter();
            outcomes.put(section);
            origin.get().put(section);
            byte[] bytes = section.toByteArray();
            BackupFile.put(out, bytes);
            out.write(Digest.of(bytes).toBytes().toByteArray());
        }
    }

    static BackupJournal read(DataInputStream in, boolean hasOrigin) throws IOException {
        String services = in.readUTF();
        Optional<List<ServiceBuild>> builds = ServiceBuild.parse(in.readUTF());
        Optional<EraProofChain.ProofResponse> transition = EraHistory.read(in);
        int count = in.readInt();
        if (builds.isEmpty() || count < (hasOrigin ? 0 : 1) || count > 2 * Limits.WINDOW_MAX) {
            throw new BackupFile.InvalidBackupException("its journal is damaged");
        }
        List<PreparedBatch> batches = new ArrayList<>();
        while (batches.size() < count) {
            PreparedCertificate certificate = Codec.decodePreparedCertificate(Bytes.wrap(BackupFile.readSection(in)));
            batches.add(new PreparedBatch(certificate, Batch.read(new WireReader(BackupFile.readSection(in)))));
        }
        List<String> names = services.isEmpty() ? List.of() : List.of(services.split(","));
        if (!hasOrigin) {
            return new BackupJournal(batches, names, builds.get(), transition, OutcomeHistory.EMPTY, Optional.empty());
        }
        WireReader section = readCheckedSection(in);
        OutcomeHistory outcomes = OutcomeHistory.read(section);
        return new BackupJournal(
                batches, names, builds.get(), transition, outcomes, Optional.of(BackupOrigin.read(section)));
    }

    /** The digest reveals corruption, which would otherwise look like an outcome without a certificate. */
    private static WireReader readCheckedSection(DataInputStream in) throws IOException {
        // A single migration can exceed the size limit of the other sections.
        int size = Math.max(0, in.readInt());
        if (size > WholeFiles.HEAP_BYTES_MAX) {
            throw new BackupFile.InvalidBackupException("the outcomes in its journal are corrupt, or their " + size
                    + " bytes need a Java heap of three times that size");
        }
        Bytes section = Bytes.wrap(in.readNBytes(size));
        if (!Digest.of(section).toBytes().equals(Bytes.wrap(in.readNBytes(Digest.SIZE)))) {
            throw new BackupFile.InvalidBackupException("the outcomes in its journal are corrupt");
        }
        return WireReader.ofViews(section);
    }
}
