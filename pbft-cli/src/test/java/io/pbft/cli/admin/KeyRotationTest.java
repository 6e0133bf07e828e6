package io.pbft.cli.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.admin.internal.RegistrySnapshot;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.Passphrase;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.Registration;
import io.pbft.support.CliException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests interrupted and repeated rotations with a primary that delays changes arbitrarily. */
class KeyRotationTest {
    private static final int ADMIN = Administrators.FIRST_ID;

    @TempDir
    Path directory;

    private Path file;
    private Path next;
    private Cluster cluster;

    @BeforeEach
    void makeKey() {
        file = directory.resolve("key.pem");
        next = directory.resolve("next.pem");
        KeyFiles.writePrivate(file, Digest.of(Bytes.utf8("first")).toBytes());
        cluster = new Cluster(publicKey(file));
    }

    private static PublicKey publicKey(Path file) {
        return new Ed25519().signer(KeyFiles.readPrivate(file)).publicKey();
    }

    /** A fake cluster with one registration, whose primary can withhold changes and execute them later. */
    private static final class Cluster implements KeyRotation.Session {
        private final List<Registration> kept = new ArrayList<>();
        private Registration registered;
        private PublicKey inFile;
        private boolean keeps;
        private int reads;
        private Verdict refusal = Verdict.DONE;

        Cluster(PublicKey key) {
            registered = new Registration(ADMIN, key, "", Rights.ALL, true, 0);
            inFile = key;
        }

        @Override
        public RegistrySnapshot readRegistry() {
            reads++;
            return new RegistrySnapshot(registered.configuration(), 1, List.of(registered));
        }

        @Override
        public AdminResult.ChangeResult submitRegistration(Registration wanted) {
            if (keeps) {
                kept.add(wanted);
                throw CliException.unreachable("no answer", new IllegalStateException("kept"));
            }
            if (refusal != Verdict.DONE) {
                return new AdminResult.ChangeResult(refusal, registered.configuration());
            }
            kept.forEach(this::execute);
            kept.clear();
            return new AdminResult.ChangeResult(execute(wanted), registered.configuration());
        }

        private Verdict execute(Registration wanted) {
            if (wanted.configuration() != registered.configuration()) {
                return Verdict.OUTDATED;
            }
            registered = new Registration(ADMIN, wanted.key(), "", Rights.ALL, true, registered.configuration() + 1);
            return Verdict.DONE;
        }

        @Override
        public CliException rejectionException(Verdict verdict, RegistrySnapshot now) {
            return CliException.failed(verdict.toString());
        }

        @Override
        public void updateClusterJson(RegistrySnapshot now) {
            inFile = now.registrations().get(0).key();
        }

        @Override
        public void close() {}
    }

    private long rotate() {
        RegistrySnapshot now = cluster.readRegistry();
        return new KeyRotation(file, () -> cluster)
                .rotate(cluster, now, now.find(ADMIN).orElseThrow());
    }

    private void interruptRotation() {
        cluster.keeps = true;
        assertThatThrownBy(this::rotate).isInstanceOf(CliException.class).hasMessageContaining("no answer");
        cluster.keeps = false;
    }

    @Test
    void keyOfADelayedChangeIsNotLost() {
        interruptRotation();
        PublicKey sent = publicKey(next);
        assertThat(rotate()).isEqualTo(1);
        assertThat(cluster.registered.key()).isEqualTo(sent).isEqualTo(publicKey(file));
        assertThat(cluster.inFile).isEqualTo(sent);
        assertThat(next).doesNotExist();
    }

    @Test
    void registryIsReadAgainOnlyAfterAConcurrentChange() {
        rotate();
        rotate();
        assertThat(cluster.reads).isEqualTo(2);

        Registration before = cluster.registered;
        RegistrySnapshot outdated = new RegistrySnapshot(before.configuration() - 1, 1, List.of(before));
        new KeyRotation(file, () -> cluster).rotate(cluster, outdated, before);

        assertThat(cluster.reads).isEqualTo(3);
        assertThat(cluster.inFile).isEqualTo(publicKey(file)).isNotEqualTo(before.key());
    }

    @Test
    void rejectedRetryKeepsThePendingKey() {
        interruptRotation();
        PublicKey sent = publicKey(next);
        for (Verdict verdict : List.of(Verdict.NOT_APPROVED, Verdict.TOO_LATE, Verdict.KEY_IN_USE)) {
            cluster.refusal = verdict;
            assertThatThrownBy(this::rotate).isInstanceOf(CliException.class);
            assertThat(publicKey(next)).as(verdict.toString()).isEqualTo(sent);
        }
    }

    @Test
    void plainPendingKeyDoesNotReplaceAnEncryptedKey() throws IOException {
        interruptRotation();
        Path passphrase = Files.writeString(Files.createTempFile(directory, "passphrase", ""), "correct horse");
        Bytes seed = KeyFiles.readPrivate(file);
        Files.delete(file);
        Passphrase.setDefault(Passphrase.read(passphrase));
        try {
            KeyFiles.writePrivate(file, seed);

            assertThatThrownBy(this::rotate).hasMessageContainingAll("next.pem", "is not encrypted");
            assertThat(cluster.registered.key()).isEqualTo(publicKey(file)).isNotEqualTo(publicKey(next));
        } finally {
            Passphrase.setDefault(null);
        }
    }

    @Test
    void pendingKeyHasTheModeOfTheOldKeyBeforeItIsSubmitted() throws IOException {
        Files.setPosixFilePermissions(file, Set.of(PosixFilePermission.OWNER_READ));

        interruptRotation();
        assertThat(Files.getPosixFilePermissions(next)).containsExactly(PosixFilePermission.OWNER_READ);

        rotate();
        assertThat(Files.getPosixFilePermissions(file)).containsExactly(PosixFilePermission.OWNER_READ);
    }

    @Test
    void concurrentRotationIsReportedAsAConflict() {
        RegistrySnapshot old = cluster.readRegistry();
        cluster.execute(new Registration(
                ADMIN,
                new Ed25519().signer(Digest.of(Bytes.utf8("another")).toBytes()).publicKey(),
                "",
                Rights.ALL,
                true,
                0));
        PublicKey before = publicKey(file);
        assertThatThrownBy(() -> new KeyRotation(file, () -> cluster)
                        .rotate(cluster, old, old.find(ADMIN).orElseThrow()))
                .hasMessageContaining("OUTDATED");
        assertThat(publicKey(file)).isEqualTo(before);
    }
}
