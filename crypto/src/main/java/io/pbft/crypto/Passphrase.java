package io.pbft.crypto;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.pbft.crypto.KeyFiles.KeyFileException;
import io.pbft.crypto.io.TextFiles;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * The passphrase of encrypted private keys. Neither {@link #toString} nor an exception reveals it. Thread-safe.
 *
 * <p>A process has a default passphrase, which is in the file that the variable {@code PBFT_PASSPHRASE_FILE} names, unless
 * the program calls {@link #setDefault}. The default opens every key for which no passphrase is passed, and encrypts every
 * key that the process writes.
 */
public final class Passphrase {
    /** OpenSSL reads no more than this from a passphrase file. */
    private static final int BYTES_MAX = 1_023;

    /** The line as OpenSSL reads it from a file, which includes a byte order mark and a carriage return. */
    private final String line;

    private final String text;
    private final String source;

    private record Attempt(Bytes encrypted, Optional<Bytes> plain) {}

    /** The last result for each file. Decryption is slow on purpose, and a replica reads its next key for each status. */
    private final Map<String, Attempt> attempts = new HashMap<>();

    private Passphrase(String content, String source) {
        this.line = content.split("\n", -1)[0];
        this.text = line.replaceAll("^\uFEFF|\r$", "");
        this.source = source;
        require(!content.contains("\uFFFD") && !content.contains("\0"), "is not UTF-8 text");
        require(content.substring(line.length()).isBlank(), "has more than one line");
        require(!text.isBlank(), "is empty");
        require(line.getBytes(UTF_8).length <= BYTES_MAX, "is longer than " + BYTES_MAX + " bytes");
    }

    private void require(boolean condition, String problem) {
        if (!condition) {
            throw new KeyFileException("cannot use " + this + ", because it " + problem
                    + ". A passphrase is one line of text, for example from: openssl rand -hex 32");
        }
    }

    /**
     * Copies a passphrase, for example from a secret store.
     *
     * @throws KeyFileException if it is not one line of text
     */
    public static Passphrase of(char[] passphrase) {
        return new Passphrase(new String(passphrase), "the program");
    }

    /**
     * Reads a file that contains one line. The line ending is not part of the passphrase, but spaces are.
     *
     * @throws KeyFileException if the file is missing, is accessible to other users, or is not one line of text
     */
    public static Passphrase read(Path file) {
        if (Files.notExists(file)) {
            // The name may be the passphrase itself.
            throw new KeyFileException(
                    "the passphrase file does not exist. Pass the name of a file, not the passphrase");
        }
        KeyFiles.requireOwnerOnly(file, "passphrase");
        try (InputStream in = Files.newInputStream(file)) {
            return decode(in.readNBytes(4 * BYTES_MAX), file.toString());
        } catch (IOException e) {
            throw new KeyFileException("cannot read the passphrase file " + file + ": " + KeyFiles.describe(e), e);
        }
    }

    /** Internal. Consumes one line of the stream. Errors name {@code source}. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static Passphrase readLine(InputStream in, String source) throws IOException {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        for (int next = in.read(); next >= 0 && next != '\n' && line.size() <= BYTES_MAX; next = in.read()) {
            line.write(next);
        }
        return decode(line.toByteArray(), source);
    }

    private static Passphrase decode(byte[] content, String source) {
        String utf8 = new String(content, UTF_8);
        return new Passphrase(utf8.startsWith("\uFFFD") ? TextFiles.decode(content) : utf8, source);
    }

    /** Sets the default passphrase of this process. With null, {@code PBFT_PASSPHRASE_FILE} applies again. */
    public static void setDefault(@Nullable Passphrase passphrase) {
        ProcessPassphrase.set(passphrase);
    }

    /** Internal. Returns the input from which {@link #readLine} restores this passphrase in a child process. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public byte[] toLine() {
        return (line + "\n").getBytes(UTF_8);
    }

    synchronized Bytes encrypt(Bytes plain, String where) {
        Bytes encrypted = EncryptedPkcs8.encrypt(plain, text.getBytes(UTF_8));
        attempts.put(where, new Attempt(encrypted, Optional.of(plain)));
        return encrypted;
    }

    /** Returns the plain PKCS#8 encoding, or empty if this is not the key's passphrase. */
    synchronized Optional<Bytes> decrypt(Bytes encrypted, String where) {
        Attempt attempt = attempts.values().stream()
                .filter(earlier -> earlier.encrypted().equals(encrypted))
                .findAny()
                .orElseGet(() -> new Attempt(
                        encrypted,
                        Stream.of(text, line)
                                .distinct()
                                .flatMap(
                                        each -> EncryptedPkcs8.decrypt(encrypted, each.getBytes(UTF_8), where).stream())
                                .findFirst()));
        attempts.put(where, attempt);
        return attempt.plain();
    }

    KeyFileException mismatch(String where) {
        return new KeyFileException(
                "cannot decrypt " + where + " with " + this + ". Use the passphrase that encrypted" + " this key"
                        + (text.equals(text.strip()) ? "" : ". The given passphrase starts or ends with white space"));
    }

    @Override
    public String toString() {
        return "the passphrase from " + source;
    }
}
