package io.pbft.cli.admin;

import io.pbft.cli.support.CliException;
import io.pbft.client.admin.internal.RegistrySnapshot;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.Registration;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.SecureRandom;
import java.util.function.Supplier;

/**
 * Rotates the key of a client or administrator. The new key is written to disk before it is submitted, and it is
 * retained until the rotation succeeds. A submitted change can still execute after a timeout or a retry, so discarding
 * the key could lock the node out.
 */
public final class KeyRotation {
    /** File name of a pending new key, which is stored next to the administrator's or client's current key. */
    static final String NEXT_KEY = "next.pem";

    /** The cluster operations that a rotation uses. */
    public interface Session extends AutoCloseable {
        RegistrySnapshot configuration();

        AdminResult.ChangeResult submitRegistration(Registration next);

        RuntimeException rejectionException(Verdict verdict, RegistrySnapshot now);

        void updateFile(RegistrySnapshot now);

        @Override
        void close();
    }

    private final Path file;
    private final Path next;
    private final Supplier<? extends Session> connect;

    /**
     * @param file the node's private key
     * @param connect opens a new connection with the administrator keys that are current at that time
     */
    public KeyRotation(Path file, Supplier<? extends Session> connect) {
        this.file = file;
        this.next = file.resolveSibling(NEXT_KEY);
        this.connect = connect;
    }

    /**
     * @param before the node's registration in {@code now}
     * @return the number of the configuration that contains the new key
     */
    public long rotate(Session replicas, RegistrySnapshot now, Registration before) {
        if (!Files.exists(next)) {
            KeyFiles.writePrivate(next, Ed25519.newPrivateKey(new SecureRandom()));
        }
        PublicKey key = new Ed25519().signer(KeyFiles.readPrivate(next)).publicKey();
        long number = before.configuration();
        if (key.equals(before.key())) {
            replicas.updateFile(now);
        } else {
            Registration wanted =
                    new Registration(before.id(), key, before.name(), before.rights(), true, before.configuration());
            AdminResult.ChangeResult made = replicas.submitRegistration(wanted);
            if (made.verdict() == Verdict.DONE) {
                number = made.number();
                replicas.updateFile(now.with(number, wanted));
            } else if (made.verdict() == Verdict.OUTDATED) {
                number = findEarlierRotation(wanted);
            } else if (made.verdict() == Verdict.KEY_IN_USE) {
                throw CliException.failed("the key in " + next
                        + " is already in use by another client or a replica. Move that file away and retry");
            } else {
                throw replicas.rejectionException(made.verdict(), now);
            }
        }
        replaceFile();
        return number;
    }

    /**
     * Checks whether an earlier attempt took effect. Reconnects, because that attempt may have retired this session's
     * key.
     */
    private long findEarlierRotation(Registration wanted) {
        try (Session replicas = connect.get()) {
            RegistrySnapshot now = replicas.configuration();
            Registration registered = now.find(wanted.id())
                    .filter(one -> one.active() && one.key().equals(wanted.key()))
                    .orElseThrow(() -> replicas.rejectionException(Verdict.OUTDATED, now));
            replicas.updateFile(now);
            return registered.configuration();
        }
    }

    private void replaceFile() {
        try {
            // Reconnecting has already moved the file if the session used the rotated key.
            if (Files.exists(next)) {
                Files.move(next, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
            }
        } catch (IOException e) {
            throw CliException.usage("cannot write " + file + ": " + e + ". Make it writable and retry", e);
        }
    }
}
