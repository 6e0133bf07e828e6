package io.pbft.cli.support;

import io.pbft.crypto.io.DurableFiles;
import io.pbft.crypto.io.TextFiles;
import io.pbft.support.CliException;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.Optional;

/**
 * The token of the gateway or an observer.
 *
 * @param source the file or variable that contains the token. Unlike the token, it may be logged.
 */
public record ServerToken(String text, String source) {
    private static final int FILE_BYTES_MAX = 4_096;
    private static final int GENERATED_BYTES = 32;

    public ServerToken {
        text = text.strip();
        if (!text.matches("[!-~]{16,1024}")) {
            throw CliException.usage(source + ": expected a token of 16 to 1024 ASCII characters without spaces."
                    + " Create one with: openssl rand -hex 32");
        }
    }

    /** Returns the token in the file of {@code --token-file}, or else in the variable. */
    public static Optional<ServerToken> given(Optional<Path> file, String variable) {
        Optional<InputFile> input = file.map(InputFile::new);
        if (input.isPresent()
                && !input.get().isStandardInput()
                && !Files.exists(input.get().path())) {
            throw CliException.usage("--token-file: there is no such file. Pass the name of a file, not the token");
        }
        return input.map(ServerToken::read)
                .or(() -> Optional.ofNullable(System.getenv(variable)).map(text -> new ServerToken(text, variable)));
    }

    /** Returns the token of a data directory that the caller has locked. The first call generates it. */
    public static ServerToken storedIn(Path directory) {
        Path file = directory.resolve("token");
        if (!Files.exists(file)) {
            byte[] random = new byte[GENERATED_BYTES];
            new SecureRandom().nextBytes(random);
            byte[] line = (HexFormat.of().formatHex(random) + "\n").getBytes(StandardCharsets.US_ASCII);
            try {
                DurableFiles.create(file, line, DurableFiles.ownerOnly(file));
            } catch (IOException e) {
                throw CliException.usage("cannot write " + file + ": " + Phrases.describeFileError(e), e);
            }
        }
        return read(new InputFile(file));
    }

    private static ServerToken read(InputFile file) {
        return new ServerToken(TextFiles.decode(file.readAll(FILE_BYTES_MAX)), file.toString());
    }

    @Override
    public String toString() {
        return "the token in " + source;
    }
}
