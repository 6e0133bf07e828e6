package io.pbft.cli.cluster;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.ProcessPassphrase;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.io.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.util.List;
import java.util.stream.Stream;

/**
 * Stores private keys that were generated on this machine and do not belong to a replica or client yet. Each key is in
 * {@code new-keys/PUBLIC_KEY.pem} until the cluster has assigned it an ID.
 *
 * @param clusterDirectory the directory that contains, or will contain, {@code cluster.json}
 */
public record UnassignedKeyStore(Path clusterDirectory) {
    public Path directory() {
        return clusterDirectory.resolve("new-keys");
    }

    public Path file(PublicKey key) {
        return directory().resolve(key + ".pem");
    }

    public boolean contains(PublicKey key) {
        return Files.exists(file(key));
    }

    public List<PublicKey> list() {
        return Stream.ofNullable(directory().toFile().list())
                .flatMap(Stream::of)
                .filter(name -> name.matches("[0-9a-f]{64}\\.pem"))
                .map(name -> new PublicKey(Bytes.fromHex(name.replace(".pem", ""))))
                .toList();
    }

    /**
     * Obtains the passphrase of the directory's encrypted keys, unless one is configured. A user who types passphrases would
     * otherwise get a plain key, and later replace an encrypted key with it.
     */
    public void adoptPassphrase() {
        Stream.ofNullable(clusterDirectory.toFile().list())
                .flatMap(Stream::of)
                .sorted()
                .takeWhile(any -> ProcessPassphrase.get().isEmpty())
                .forEach(name ->
                        KeyFiles.passphraseOf(clusterDirectory.resolve(name).resolve("key.pem")));
    }

    public PublicKey generate() throws IOException {
        Bytes privateKey = Ed25519.newPrivateKey(new SecureRandom());
        PublicKey key = new Ed25519().signer(privateKey).publicKey();
        createDirectory();
        KeyFiles.writePrivate(file(key), privateKey);
        return key;
    }

    /** Stores a client's key that this process has just generated, so that {@link #install} can replace its old key. */
    public void storeForClient(Bytes privateKey, Path clientDirectory) throws IOException {
        KeyReplacement replacement =
                replacement(new Ed25519().signer(privateKey).publicKey(), clientDirectory);
        createDirectory();
        replacement.requireNoNewClientPassphrase();
        replacement.write(privateKey);
    }

    private void createDirectory() throws IOException {
        adoptPassphrase();
        DurableFiles.createDirectories(clusterDirectory);
        createPrivateDirectory(directory());
    }

    private KeyReplacement replacement(PublicKey key, Path nodeDirectory) {
        return new KeyReplacement(nodeDirectory.resolve("key.pem"), file(key));
    }

    /**
     * Moves a key to {@code key.pem} in a node's directory, replacing any previous key. Because the key is moved and
     * not copied, a key that is still in this store has never signed a message.
     */
    public void install(PublicKey key, Path nodeDirectory) throws IOException {
        if (!publicKeyOf(file(key)).equals(key)) {
            throw new IOException(file(key) + " contains a different key than its name states");
        }
        createPrivateDirectory(nodeDirectory);
        replacement(key, nodeDirectory).complete();
    }

    /** Returns the public half of the private key in {@code file}. */
    public static PublicKey publicKeyOf(Path file) {
        return new Ed25519().signer(KeyFiles.readPrivate(file)).publicKey();
    }

    private static void createPrivateDirectory(Path directory) throws IOException {
        DurableFiles.createDirectories(
                directory, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }
}
