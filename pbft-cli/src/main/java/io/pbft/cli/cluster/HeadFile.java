package io.pbft.cli.cluster;

import io.pbft.cli.support.CliException;
import io.pbft.cli.support.InputFile;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.HeadFrames;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;

/** A file argument that names a head of the ledger: a copy of the ledger's file {@code head}. */
public final class HeadFile {
    private HeadFile() {}

    /** Reads the head without verifying its signatures. */
    public static CheckpointCertificate read(Path file) {
        InputFile input = new InputFile(file);
        try (InputStream in = input.open()) {
            return HeadFrames.decode(Bytes.wrap(in.readNBytes(HeadFrames.BYTES_MAX)))
                    .orElseThrow(() ->
                            CliException.usage(input + " is not a head. Pass a copy of a ledger's file \"head\""));
        } catch (IOException e) {
            throw input.readError(e);
        }
    }
}
