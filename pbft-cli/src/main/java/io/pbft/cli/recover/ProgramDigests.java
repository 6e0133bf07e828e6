package io.pbft.cli.recover;

import io.pbft.crypto.io.TextFiles;
import io.pbft.crypto.io.WholeFiles;
import io.pbft.support.CliException;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.DigestInputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The trusted SHA-256 digests of the installed program, in the format that {@code sha256sum} writes. */
final class ProgramDigests {
    private static final int FILE_BYTES_MAX = 1 << 20;
    private static final Pattern LINE = Pattern.compile("([0-9a-fA-F]{64}) [ *](/.*)");

    private final Path file;
    private final Map<Path, String> digests = new LinkedHashMap<>();

    /** @throws CliException if the file is missing, empty or malformed */
    ProgramDigests(Path file) {
        this.file = file;
        String advice = ". Create it from a trusted copy of the program, for example with: sha256sum /path/to/pbft.jar";
        List<String> lines;
        try {
            lines = TextFiles.decode(WholeFiles.read(file, FILE_BYTES_MAX))
                    .lines()
                    .toList();
        } catch (IOException e) {
            throw CliException.usage("cannot read " + file + ": " + Phrases.describeFileError(e) + advice, e);
        }
        for (int i = 0; i < lines.size(); i++) {
            Matcher line = LINE.matcher(lines.get(i));
            if (line.matches() && !line.group(2).matches(".*[\0\uFFFD].*")) {
                digests.put(Path.of(line.group(2)), line.group(1));
            } else if (!lines.get(i).isBlank() && !lines.get(i).startsWith("#")) {
                throw CliException.usage(file + ", line " + (i + 1)
                        + ": expected a SHA-256 digest, two spaces and an absolute path" + advice);
            }
        }
        if (digests.isEmpty()) {
            throw CliException.usage(file + " lists no files" + advice);
        }
    }

    /** @throws CliException if a listed file is unreadable or has a different digest */
    void verify() {
        digests.forEach((program, expected) -> {
            if (!sha256(program).equalsIgnoreCase(expected)) {
                throw CliException.failed(program + " does not match its digest in " + file
                        + ". Reinstall the program, or update the digest if you upgraded it");
            }
        });
    }

    private String sha256(Path program) {
        try (DigestInputStream in =
                new DigestInputStream(Files.newInputStream(program), MessageDigest.getInstance("SHA-256"))) {
            in.transferTo(OutputStream.nullOutputStream());
            return HexFormat.of().formatHex(in.getMessageDigest().digest());
        } catch (IOException e) {
            throw CliException.failed(
                    "cannot read " + program + ", which " + file + " lists: " + Phrases.describeFileError(e));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java platform has SHA-256", e);
        }
    }
}
