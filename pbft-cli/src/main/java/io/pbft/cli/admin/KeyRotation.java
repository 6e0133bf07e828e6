package io.pbft.cli.admin;

import io.pbft.client.admin.internal.RegistrySnapshot;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.Passphrase;
import io.pbft.crypto.ProcessPassphrase;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.Registration;
import io.pbft.support.CliException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Rotates the key of a client or administrator. The new key is written to disk before it is submitted, and it is
 * retained until the rotation succeeds. A submitted change can still execute after a timeout or a retry, so discarding
 * the key could lock the node out.
 */
public final class KeyRotation {
    /** File name of a pending new key, which is stored next to the administrator's or client's current key. */
    static final String NEXT_KEY_FILE_NAME = "next.pem";

    /** The cluster operations that a rotation uses. */
    public interface Session extends AutoCloseable {
        RegistrySnapshot readRegistry();

        AdminResult.ChangeResult submitRegistration(Registration next);

        RuntimeException rejectionException(Verdict verdict, RegistrySnapshot now);

        void updateClusterJson(RegistrySnapshot now);

        @Override
        void close();
    }

    private final Path keyFile;
    private final Path nextKeyFile;
    private final Supplier<? extends Session> sessionFactory;

    /**
     * @param keyFile the node's private key
     * @param sessionFactory opens a new connection with the administrator keys that are current at that time
     */
    public KeyRotation(Path keyFile, Supplier<? extends Session> sessionFactory) {
        this.keyFile = keyFile;
        this.nextKeyFile = keyFile.resolveSibling(NEXT_KEY_FILE_NAME);
        this.sessionFactory = sessionFactory;
    }

    /**
     * @param before the node's registration in {@code now}
     * @return the number of the configuration that contains the new key
     */
    public long rotate(Session replicas, RegistrySnapshot now, Registration before) {
        // The program that uses the old key must be able to open the new one, so the passphrase stays the same.
        Optional<Passphrase> passphrase = KeyFiles.passphraseOf(keyFile);
        if (!Files.exists(nextKeyFile)) {
            if (!before.isAdministrator()
                    && passphrase.isEmpty()
                    && Files.exists(keyFile)
                    && ProcessPassphrase.get().isPresent()) {
                throw CliException.usage("cannot rotate " + keyFile + ", because it is not encrypted, so its client may"
                        + " lack the passphrase of the new key. Encrypt it with"
                        + " 'openssl pkcs8 -topk8 -scrypt' and restart the client with the passphrase,"
                        + " or move the file away if it is no longer in use. Nothing was changed");
            }
            KeyFiles.writePrivate(nextKeyFile, Ed25519.newPrivateKey(new SecureRandom()), passphrase);
        }
        PublicKey key = readNextKey(keyFile, nextKeyFile);
        long number = before.configuration();
        if (key.equals(before.key())) {
            replicas.updateClusterJson(now);
        } else {
            Registration wanted =
                    new Registration(before.id(), key, before.name(), before.rights(), true, before.configuration());
            AdminResult.ChangeResult result = replicas.submitRegistration(wanted);
            if (result.verdict() == Verdict.DONE && now.directlyPrecedes(result.number())) {
                number = result.number();
                replicas.updateClusterJson(now.withRegistration(number, wanted));
            } else if (result.verdict() == Verdict.DONE || result.verdict() == Verdict.OUTDATED) {
                number = findRotation(wanted);
            } else if (result.verdict() == Verdict.KEY_IN_USE) {
                throw CliException.failed("the key in " + nextKeyFile
                        + " is already in use by another client or a replica. Move that file away and retry");
            } else {
                throw replicas.rejectionException(result.verdict(), now);
            }
        }
        replaceKeyFile();
        return number;
    }

    /** Rejects a plain next key that was left over when its owner encrypted the current key. */
    static PublicKey readNextKey(Path current, Path next) {
        PublicKey key = new Ed25519().signer(KeyFiles.readPrivate(next)).publicKey();
        if (KeyFiles.passphraseOf(next).isEmpty()
                && KeyFiles.passphraseOf(current).isPresent()) {
            throw CliException.usage("cannot use " + next + " from an earlier attempt, because it is not encrypted and"
                    + " would replace an encrypted key. If no rotation to it was submitted or proposed, delete it."
                    + " Otherwise, encrypt it with 'openssl pkcs8 -topk8 -scrypt'. Then repeat this command");
        }
        return key;
    }

    /**
     * Reads the registry again after a concurrent change, which may be an earlier attempt. Reconnects, because the rotation
     * may have retired this session's key.
     */
    private long findRotation(Registration wanted) {
        try (Session replicas = sessionFactory.get()) {
            RegistrySnapshot now = replicas.readRegistry();
            Registration registered = now.find(wanted.id())
                    .filter(registration ->
                            registration.active() && registration.key().equals(wanted.key()))
                    .orElseThrow(() -> replicas.rejectionException(Verdict.OUTDATED, now));
            replicas.updateClusterJson(now);
            return registered.configuration();
        }
    }

    private void replaceKeyFile() {
        try {
            // Reconnecting has already moved the file if the session used the rotated key.
            if (Files.exists(nextKeyFile)) {
                DurableFiles.rename(nextKeyFile, keyFile);
            }
        } catch (IOException e) {
            throw CliException.usage("cannot write " + keyFile + ": " + e + ". Make it writable and retry", e);
        }
    }
}
