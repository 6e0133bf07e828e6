package io.pbft.cli.support;

import io.pbft.crypto.io.Secrets;
import io.pbft.support.CliException;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Predicate;

/** Checks the target of an option that replaces an existing file, so that a mistyped name destroys no backup or key. */
public final class OutputFile {
    /** A pack has its private key after the cluster's configuration. */
    private static final int INSPECTED_BYTES = 1 << 20;

    private OutputFile() {}

    /** @throws CliException if {@code file} is a backup or contains a private key */
    public static void requireReplaceable(String option, Path file) {
        refuseIf(
                option,
                file,
                start -> start.startsWith("PBFTBKUP") || Secrets.containsPrivateKey(start.replace("\0", "")),
                "it contains a backup or a private key");
    }

    /** @throws CliException if {@code file} has any content other than a proof of this kind */
    public static void requireProofOrEmpty(String kind, String magic, Path file) {
        refuseIf("--" + kind, file, start -> !start.isEmpty() && !start.startsWith(magic), "it is not a " + kind);
    }

    private static void refuseIf(String option, Path file, Predicate<String> isProtected, String reason) {
        // /dev/stdout is a regular file if the shell has redirected it.
        if (!Files.isRegularFile(file) || file.startsWith("/dev/stdout") || file.startsWith("/dev/fd")) {
            return;
        }
        String refusal = option + ": cannot replace " + file + ", because ";
        String remedy = ". Remove the file, or choose a different name";
        try (InputStream in = Files.newInputStream(file)) {
            if (isProtected.test(new String(in.readNBytes(INSPECTED_BYTES), StandardCharsets.ISO_8859_1))) {
                throw CliException.usage(refusal + reason + remedy);
            }
        } catch (IOException e) {
            throw CliException.usage(refusal + "it cannot be read: " + Phrases.describeFileError(e) + remedy, e);
        }
    }
}
