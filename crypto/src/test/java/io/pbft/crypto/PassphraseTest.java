package io.pbft.crypto;

import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.crypto.KeyFiles.KeyFileException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Encrypted key files, their passphrases, and keys that other tools have written. */
class PassphraseTest {
    private static final String SECRET = "grüne Wiese";
    private static final Bytes SEED = Ed25519.newPrivateKey(new SecureRandom());

    @TempDir
    private Path directory;

    @AfterEach
    void forgetPassphrase() {
        Passphrase.setDefault(null);
        ProcessPassphrase.stopAsking();
    }

    @Test
    void opensslReadsTheKeyThatTheDefaultPassphraseEncrypts() throws Exception {
        Passphrase.setDefault(Passphrase.read(save("pass", SECRET + "\n")));
        KeyFiles.writePrivate(directory.resolve("key"), SEED);

        assertThat(directory.resolve("key")).content().startsWith("-----BEGIN ENCRYPTED PRIVATE KEY-----");
        assertThat(openssl("pkcs8 -in key -passin file:pass")).isEqualTo(KeyFiles.privatePem(SEED));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "pkcs8 -topk8 -in plain -passout",
                "pkcs8 -topk8 -in plain -scrypt -passout",
                "pkcs8 -topk8 -in plain -v2 aes-192-cbc -v2prf hmacWithSHA512 -passout",
                "pkcs8 -topk8 -in plain -v2 des3 -v2prf hmacWithSHA1 -passout",
                "genpkey -algorithm ed25519 -aes-128-cbc -pass"
            })
    void keyThatOpensslEncryptedIsRead(String command) throws Exception {
        save("plain", KeyFiles.privatePem(SEED));
        Passphrase passphrase = Passphrase.read(save("pass", SECRET + "\n"));
        Path key = save("key", openssl(command + " file:pass"));

        assertThat(KeyFiles.privatePem(KeyFiles.readPrivate(key, passphrase)))
                .isEqualTo(openssl("pkey -in key -passin file:pass"));
    }

    /** OpenSSL takes the mark and the carriage return for parts of the passphrase. */
    @Test
    void fileFromWindowsOpensTheKeyThatOpensslEncryptedWithIt() throws Exception {
        save("plain", KeyFiles.privatePem(SEED));
        Path file = save("pass", "\uFEFF" + SECRET + "\r\n");
        Path key = save("key", openssl("pkcs8 -topk8 -in plain -passout file:pass"));

        assertThat(KeyFiles.readPrivate(key, Passphrase.read(file))).isEqualTo(SEED);
    }

    @Test
    void lineEndingAndEncodingAreNotPartOfThePassphrase() throws Exception {
        Path key = encryptedKey();
        for (String content : List.of(SECRET, SECRET + "\n", SECRET + "\r\n\r\n", "\uFEFF" + SECRET)) {
            assertThat(KeyFiles.readPrivate(key, Passphrase.read(save("pass", content))))
                    .isEqualTo(SEED);
        }
        Path utf16 = Files.write(directory.resolve("pass"), (SECRET + "\r\n").getBytes(UTF_16));
        assertThat(KeyFiles.readPrivate(key, Passphrase.read(utf16))).isEqualTo(SEED);
    }

    @Test
    void errorsNameTheCauseButNotThePassphrase() throws Exception {
        Path key = encryptedKey();
        Map<String, String> causes = Map.of(
                "\n",
                "is empty",
                SECRET + " \n",
                "ends with white space",
                SECRET + "s",
                "cannot decrypt " + key,
                SECRET + "\nsecond",
                "more than one line",
                SECRET + "\0",
                "not UTF-8 text",
                SECRET.repeat(100),
                "longer than 1023");
        causes.forEach((content, cause) -> assertThatThrownBy(
                        () -> KeyFiles.readPrivate(key, Passphrase.read(save("pass", content))))
                .isInstanceOf(KeyFileException.class)
                .hasMessageContaining(cause)
                .hasMessageNotContaining("Wiese"));
        assertThatThrownBy(() -> KeyFiles.readPrivate(key)).hasMessageContainingAll("encrypted", "PASSPHRASE_FILE");
        assertThatThrownBy(() -> Passphrase.read(Path.of("Wiese")))
                .hasMessageContaining("does not exist")
                .hasMessageNotContaining("Wiese");
        Path open = Files.setPosixFilePermissions(save("pass", SECRET), PosixFilePermissions.fromString("rw-r--r--"));
        assertThatThrownBy(() -> Passphrase.read(open)).hasMessageContainingAll("passphrase file", "chmod 600");
        assertThat(Passphrase.of(SECRET.toCharArray()).toString()).doesNotContain("Wiese");
    }

    @Test
    void truncatedEncryptedKeyIsReportedAsCorrupt() throws Exception {
        String pem = Files.readString(encryptedKey()).replaceFirst("\n.{64}\n", "\n");

        assertThatThrownBy(() -> KeyFiles.privateFromPem(pem, "key", Passphrase.of(SECRET.toCharArray())))
                .isInstanceOf(KeyFileException.class)
                .hasMessageContaining("restore the file");
    }

    @Test
    void onlyTheCommandsThreadAsksAndOnlyUntilThePassphraseIsCorrect() throws Exception {
        Path key = encryptedKey();
        List<String> prompts = new ArrayList<>();
        ProcessPassphrase.askWith(prompt -> {
            prompts.add(prompt);
            return Passphrase.of((prompts.size() == 1 ? "typo" : SECRET).toCharArray());
        });

        assertThatThrownBy(CompletableFuture.supplyAsync(() -> KeyFiles.readPrivate(key))::join)
                .hasMessageContaining("no passphrase is configured");
        assertThat(KeyFiles.readPrivate(key)).isEqualTo(SEED);
        assertThat(KeyFiles.readPrivate(key)).isEqualTo(SEED);
        assertThat(prompts).hasSize(2).last().asString().startsWith("Incorrect.");
        assertThat(KeyFiles.storedPem(SEED, Optional.empty(), "new")).contains("ENCRYPTED");
    }

    @Test
    void groupMayReadAKeyOnlyIfRootOwnsIt() throws Exception {
        Path key = save("key", KeyFiles.privatePem(SEED));
        Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("r--r-----"));
        if (Files.getAttribute(key, "unix:uid").equals(0)) {
            assertThat(KeyFiles.readPrivate(key)).isEqualTo(SEED);
            Files.setAttribute(key, "unix:uid", 65_534);
        }
        assertThatThrownBy(() -> KeyFiles.readPrivate(key)).hasMessageContaining("mode 0440");
    }

    @ParameterizedTest
    @CsvSource({
        "pkey -in plain -outform DER -out key, openssl pkey -inform DER",
        "pkcs8 -topk8 -in plain -outform DER -passout pass:a -out key, openssl pkey -inform DER",
        "pkcs12 -export -nocerts -inkey plain -passout pass:a -out key, openssl pkcs12",
        "pkcs8 -topk8 -in plain -v1 PBE-SHA1-3DES -passout pass:a -out key, openssl pkcs8 -topk8",
        "pkcs8 -topk8 -in plain -v2 camellia256 -passout pass:a -out key, openssl pkcs8 -topk8",
        "ecparam -name prime256v1 -genkey -out key, ECDSA"
    })
    void otherFormatOfOpensslIsNamed(String command, String advice) throws Exception {
        save("plain", KeyFiles.privatePem(SEED));
        Path key = save("key", "");
        openssl(command);

        assertThatThrownBy(() -> KeyFiles.readPrivate(key, Passphrase.of(new char[] {'a'})))
                .hasMessageContaining(advice)
                .hasMessageNotContaining("restore");
    }

    @Test
    void opensshKeyIsNamedWithItsConversion() {
        String body = Base64.getEncoder().encodeToString("openssh-key-v1\0".getBytes(UTF_8));
        Path key =
                save("key", "-----BEGIN OPENSSH PRIVATE KEY-----\n" + body + "\n-----END OPENSSH PRIVATE KEY-----\n");

        assertThatThrownBy(() -> KeyFiles.readPrivate(key))
                .hasMessageContainingAll("OpenSSH's format", "ssh-keygen -p -m PKCS8")
                .hasMessageNotContaining("restore");
    }

    private Path encryptedKey() {
        Path key = directory.resolve("key");
        KeyFiles.writePrivate(key, SEED, Optional.of(Passphrase.of(SECRET.toCharArray())));
        return key;
    }

    private Path save(String name, String content) {
        try {
            return Files.setPosixFilePermissions(
                    Files.writeString(directory.resolve(name), content), PosixFilePermissions.fromString("rw-------"));
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    private String openssl(String arguments) throws Exception {
        Process process = new ProcessBuilder("sh", "-c", "openssl " + arguments)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        assumeTrue(process.waitFor() != 127, "openssl is not installed");
        assertThat(process.exitValue()).as(output).isZero();
        return output;
    }
}
