package io.pbft.cli.cluster;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import io.pbft.cli.service.ServiceOptions;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.ProcessPassphrase;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.support.CliException;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.Optional;

/**
 * Replaces the private key file of a replica, client, administrator or organization. A command calls {@link #prepare},
 * submits the public key, and then calls {@link #complete}. A replica does the last step itself when its next era begins.
 *
 * <p>The program that uses the current key must be able to open the next one, so the next file gets the passphrase,
 * owner, group and mode of the current file. The next key is never overwritten, because a submitted change can still
 * execute after a timeout, and would then lock the node out.
 *
 * <p>The command may run as root in a directory that a compromised replica can write. That replica could put a different
 * key of root in the place of the next one. Therefore only a key that this process has just generated gets a new reader.
 *
 * @param current the key in use, which does not exist if it was lost or the node is new
 */
public record KeyReplacement(Path current, Path next) {
    public static KeyReplacement of(ReplicaFolder replica) {
        return new KeyReplacement(replica.key(), replica.nextKey());
    }

    /** Returns the replacement of a client's or administrator's key, whose next key is {@code next.pem}. */
    public static KeyReplacement of(Path keyFile) {
        return new KeyReplacement(keyFile, keyFile.resolveSibling("next.pem"));
    }

    public boolean isPending() {
        return Files.exists(next, NOFOLLOW_LINKS);
    }

    /**
     * Refuses to generate an encrypted key for a program whose key is plain, because the command's passphrase may be only
     * the administrator's.
     */
    public void requireNoNewPassphrase(String remedy) {
        if (!isPending()
                && Files.exists(current)
                && KeyFiles.passphraseOf(current).isEmpty()
                && ProcessPassphrase.get().isPresent()) {
            throw CliException.usage("cannot rotate " + current + ", because it is not encrypted, so the program that"
                    + " uses it may lack the passphrase of the new key. " + remedy + ". Nothing was changed");
        }
    }

    /** Like {@link #requireNoNewPassphrase}, with the remedy for a client. */
    public void requireNoNewClientPassphrase() {
        requireNoNewPassphrase("Encrypt it with 'openssl pkcs8 -topk8 -scrypt' and restart the client with the"
                + " passphrase, or move the file away if it is no longer in use");
    }

    /** Generates the next key unless an earlier attempt has done so, and returns its public key. */
    public PublicKey prepare() {
        if (!isPending()) {
            write(Ed25519.newPrivateKey(new SecureRandom()));
        }
        matchCurrent();
        return UnassignedKeyStore.publicKeyOf(next);
    }

    /** Stores a key that this process has just generated. The file has its owner before it appears under its name. */
    void write(Bytes privateKey) {
        byte[] pem = KeyFiles.storedPem(privateKey, KeyFiles.passphraseOf(current), next.toString())
                .getBytes(StandardCharsets.US_ASCII);
        try {
            Optional<KeyFileAccess> access = currentAccess();
            DurableFiles.Adjustment adjustment = file -> {
                if (access.isPresent()) {
                    access.get().applyTo(file, KeyFileAccess.of(file, NOFOLLOW_LINKS));
                }
            };
            DurableFiles.create(next, pem, adjustment, DurableFiles.OWNER_ONLY);
        } catch (IOException e) {
            throw CliException.usage(
                    "cannot write the private key file " + next + ": " + Phrases.describeFileError(e)
                            + ". Check that its directory is writable. To replace a key, run this command as root or"
                            + " as that key's owner",
                    e);
        } catch (UnsupportedOperationException e) {
            throw CliException.usage(
                    "cannot write the private key file " + next + "; use a file system with POSIX permissions", e);
        }
    }

    /** Makes the next key the current one. The cluster must have accepted it. */
    public void complete() {
        matchCurrent();
        try {
            DurableFiles.rename(next, current);
        } catch (IOException e) {
            throw CliException.usage(
                    "cannot replace " + current + " with " + next + ": " + Phrases.describeFileError(e)
                            + ". Make its directory writable and retry",
                    e);
        }
    }

    /** Checks that the next key can take the place of the current one, and gives it the same group and mode. */
    private void matchCurrent() {
        if (!Files.isRegularFile(next, NOFOLLOW_LINKS)) {
            throw unusable("it is not a regular file", "put the key itself in its place");
        }
        try {
            Optional<KeyFileAccess> wanted = currentAccess();
            if (wanted.isEmpty()) {
                return;
            }
            KeyFileAccess found = KeyFileAccess.of(next, NOFOLLOW_LINKS);
            if (wanted.get().addsReaderTo(found)) {
                throw unusable(
                        "its owner or group differs, so the program that uses the key could not read it",
                        "run: " + wanted.get().commandsFor(ServiceOptions.quote(next)));
            }
            // This rejects a key that other users can read, before the new mode hides that exposure.
            KeyFiles.readPrivate(next);
            if (KeyFiles.passphraseOf(current).isPresent()
                    && KeyFiles.passphraseOf(next).isEmpty()) {
                throw unusable(
                        "it is not encrypted, unlike that key", "encrypt it with 'openssl pkcs8 -topk8 -scrypt'");
            }
            wanted.get().applyTo(next, found);
        } catch (IOException e) {
            throw CliException.usage(
                    "cannot give " + next + " the group and mode of " + current + ": " + Phrases.describeFileError(e)
                            + ". Run this command as root or as the owner of both files",
                    e);
        }
    }

    private Optional<KeyFileAccess> currentAccess() throws IOException {
        return Files.isRegularFile(current)
                ? Optional.of(KeyFileAccess.of(current).usable())
                : Optional.empty();
    }

    private CliException unusable(String reason, String remedy) {
        return CliException.usage("cannot replace " + current + " with " + next + ", because " + reason
                + ". If no rotation to the new key was submitted or proposed, delete it. If you generated it for this"
                + " purpose, " + remedy + ". Then repeat this command");
    }
}
