package io.pbft.cli.cluster;

import io.pbft.cli.support.InputFile;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.proof.ProofException;
import io.pbft.replica.ledger.proof.ProofFile;
import io.pbft.support.CliException;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.nio.file.Path;

/** A file argument that names a head of the ledger: a copy of the ledger's file {@code head}, or an earlier proof. */
public final class HeadFile {
    private HeadFile() {}

    /** Reads the head without verifying its signatures. */
    public static CheckpointCertificate read(Path file) {
        InputFile input = new InputFile(file);
        try (BufferedInputStream in = input.open()) {
            if (InputFile.peek(in, ProofFile.MAGIC.size()).equals(ProofFile.MAGIC)) {
                return ProofFile.readUnverified(in).head();
            }
            return HeadFrames.decode(Bytes.wrap(in.readNBytes(HeadFrames.BYTES_MAX)))
                    .orElseThrow(() -> CliException.usage(
                            input + " is not a head. Pass a copy of a ledger's file \"head\", or a proof"));
        } catch (ProofException e) {
            throw CliException.usage("cannot read the head of the proof " + input + ": " + e.getMessage(), e);
        } catch (IOException e) {
            throw input.readError(e);
        }
    }
}
