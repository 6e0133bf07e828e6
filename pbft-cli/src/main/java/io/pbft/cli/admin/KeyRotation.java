package io.pbft.cli.admin;

import io.pbft.cli.admin.AdminSession.Configuration;
import io.pbft.cli.support.CliException;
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
 * Gives a node a new key. It is on the disk before anybody knows it, and stays there until it is the node's key: a change
 * that was sent may be made later, also after the command was given again, and the key must not be lost then.
 */
public final class KeyRotation {
    /** What a rotation needs of the cluster. */
    public interface Replicas extends AutoCloseable {
        Configuration configuration();

        AdminResult.Made make(Registration next);

        CliException refused(Verdict verdict, Configuration now);

        void updateFile(Configuration now);

        @Override
        void close();
    }

    private final Path file;
    private final Path next;
    private final Supplier<? extends Replicas> connect;

    /**
     * @param file the node's private key
     * @param connect asks the replicas anew, with the administrators' keys of then
     */
    public KeyRotation(Path file, Supplier<? extends Replicas> connect) {
        this.file = file;
        this.next = file.resolveSibling(AdminSession.NEXT_KEY);
        this.connect = connect;
    }

    /**
     * @param before what {@code now} says of the node
     * @return the number of the configuration that has the new key
     */
    public long rotate(Replicas replicas, Configuration now, Registration before) {
        if (!Files.exists(next)) {
            KeyFiles.writePrivate(next, Ed25519.newPrivateKey(new SecureRandom()));
        }
        PublicKey key = new Ed25519().signer(KeyFiles.readPrivate(next)).publicKey();
        long number = before.number();
        if (key.equals(before.key())) {
            replicas.updateFile(now);
        } else {
            Registration wanted =
                    new Registration(before.id(), key, before.name(), before.rights(), true, before.number());
            AdminResult.Made made = replicas.make(wanted);
            if (made.verdict() == Verdict.DONE) {
                number = made.number();
                replicas.updateFile(now.with(number, wanted));
            } else if (made.verdict() == Verdict.OUTDATED) {
                number = madeBefore(wanted);
            } else if (made.verdict() == Verdict.KEY_IN_USE) {
                throw CliException.failed("another client or a replica has the key in " + next
                        + ": move that file away, and give the same command again");
            } else {
                throw replicas.refused(made.verdict(), now);
            }
        }
        replaceFile();
        return number;
    }

    /** An earlier attempt's change may have come first. An administrator's own key from before is not served then. */
    private long madeBefore(Registration wanted) {
        try (Replicas replicas = connect.get()) {
            Configuration now = replicas.configuration();
            Registration registered = now.find(wanted.id())
                    .filter(one -> one.active() && one.key().equals(wanted.key()))
                    .orElseThrow(() -> replicas.refused(Verdict.OUTDATED, now));
            replicas.updateFile(now);
            return registered.number();
        }
    }

    private void replaceFile() {
        try {
            // Connecting anew has already done it where the key is the one that was connected with.
            if (Files.exists(next)) {
                Files.move(next, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
            }
        } catch (IOException e) {
            throw CliException.usage(
                    "cannot write " + file + ": " + e + "; make it writable, and give the same command again", e);
        }
    }
}
