package io.pbft.cli.recover;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.Passphrase;
import io.pbft.crypto.ProcessPassphrase;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.protocol.proof.EraHistory;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DurableFile;
import io.pbft.replica.server.files.ProofFiles;
import io.pbft.support.CliException;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.util.List;
import java.util.Optional;

/**
 * The files of a recovery agent, which the replica's user cannot access. The agent trusts nothing else on the machine.
 *
 * <pre>
 * key.pem             the recovery key
 * cluster.first.json  the configuration with which the agent was created
 * cluster.json        the newest era that the agent has verified, with the first clients and administrators
 * eras-N              the transition proofs, which the replica serves to nodes that were offline
 * next.pem            the replica's next key, until it is installed
 * prepared            the public half of the key for which the data directory was last rebuilt
 * stopped             a marker that the agent has stopped the replica and must start it again
 * passphrase.check    an unused key, encrypted with the passphrase that opened the replica's key at the last init
 * program.sha256      the trusted digests of the installed program
 * </pre>
 */
record AgentDirectory(Path path) {
    /** Creates the directory from a replica's present configuration, unless it exists. Returns the recovery key. */
    PublicKey create(ClusterConfig cluster, ReplicaFolder replica) throws IOException {
        if (!Files.exists(path)) {
            DurableFiles.createDirectories(path.toAbsolutePath().resolveSibling(""));
            DurableFiles.createPrivateDirectory(path);
        }
        requirePrivate();
        recordPassphrase(replica);
        if (!Files.exists(keyFile())) {
            write("cluster.first.json", cluster);
            // Decode the files instead of copying them, because the agent can read more than the replica's user.
            ProofFiles stored = new ProofFiles(replica.path());
            long era = cluster.era().number();
            EraHistory.splitIntoPages(stored.proofsAfter(stored.earliestEra(era), era), List.of())
                    .forEach(page -> proofs().add(page.proofs()));
            write("cluster.json", cluster);
            KeyFiles.writePrivate(keyFile(), Ed25519.newPrivateKey(new SecureRandom()));
        }
        return publicKey(recoveryKey());
    }

    /**
     * Records that the agent has the replica's passphrase, with which it will encrypt the replica's next keys. A running agent
     * cannot check the replica's key file itself, because an intruder could then postpone the recovery by changing that file.
     */
    private void recordPassphrase(ReplicaFolder replica) {
        Optional<Passphrase> passphrase = KeyFiles.passphraseOf(replica.key());
        // The recovery key of an existing agent must open too, before anything changes.
        KeyFiles.passphraseOf(keyFile());
        if (passphrase.isEmpty() && ProcessPassphrase.get().isPresent()) {
            throw CliException.usage(
                    "the agent has a passphrase, but " + replica.key() + " is not encrypted, so the replica"
                            + " may be unable to open its next key. Encrypt that file with"
                            + " 'openssl pkcs8 -topk8 -scrypt', and restart the replica with the"
                            + " passphrase first");
        }
        DurableFile.delete(passphraseCheckFile());
        if (passphrase.isPresent()) {
            KeyFiles.writePrivate(passphraseCheckFile(), Ed25519.newPrivateKey(new SecureRandom()), passphrase);
        }
    }

    /** Returns the recovery key, if this process has the passphrase that {@link #create} recorded, or neither has one. */
    Bytes unlock() {
        // This key comes first, because the first passphrase that the user types encrypts new keys.
        Optional<Passphrase> recorded = KeyFiles.passphraseOf(passphraseCheckFile());
        Bytes key = recoveryKey();
        if (!recorded.equals(ProcessPassphrase.get())) {
            throw CliException.usage(
                    "the replica may be unable to open a key with the agent's passphrase. To check that,"
                            + " repeat 'pbft recover init' with this passphrase");
        }
        ProcessPassphrase.stopAsking();
        return key;
    }

    private Path passphraseCheckFile() {
        return path.resolve("passphrase.check");
    }

    /** Checks the directory, and opens the file that a running agent locks. */
    FileChannel openLockFile() throws IOException {
        if (!Files.exists(keyFile())) {
            throw CliException.usage("there is no recovery key in " + path + ". Create one with: pbft recover init");
        }
        requirePrivate();
        return FileChannel.open(path.resolve("lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    }

    private void requirePrivate() throws IOException {
        if (!PosixFilePermissions.toString(Files.getPosixFilePermissions(path)).endsWith("------")) {
            throw CliException.usage("other users have access to " + path + ". Run: chmod 700 " + path);
        }
    }

    private Path keyFile() {
        return path.resolve("key.pem");
    }

    Bytes recoveryKey() {
        return KeyFiles.readPrivate(keyFile());
    }

    Path programDigestsFile() {
        return path.resolve("program.sha256");
    }

    ClusterConfig config() {
        return ClusterConfig.read(path.resolve("cluster.json"), new Ed25519());
    }

    ClusterConfig firstConfig() {
        return ClusterConfig.read(path.resolve("cluster.first.json"), new Ed25519());
    }

    /** Stores a verified configuration after the proofs that lead to it, so that a crash leaves no gap. */
    void storeVerifiedEra(ClusterConfig next, List<Link> proofs) {
        proofs().add(proofs);
        // Release 0.3.0 wrote a file for each proof.
        proofs().mergeIntoSegments(next.era().number());
        write("cluster.json", next);
    }

    private void write(String file, ClusterConfig config) {
        DurableFile.write(path.resolve(file), config.toJson().getBytes(StandardCharsets.UTF_8));
    }

    ProofFiles proofs() {
        return new ProofFiles(path);
    }

    private Path nextKeyFile() {
        return path.resolve("next.pem");
    }

    Optional<Bytes> nextKey() {
        return Files.exists(nextKeyFile()) ? Optional.of(KeyFiles.readPrivate(nextKeyFile())) : Optional.empty();
    }

    /** Stores the next key, unless one is stored. */
    void storeNextKey(Bytes key) {
        if (nextKey().isEmpty()) {
            KeyFiles.writePrivate(nextKeyFile(), key);
        }
    }

    void deleteNextKey() {
        DurableFile.delete(nextKeyFile());
    }

    boolean isRebuiltFor(PublicKey key) throws IOException {
        Path file = path.resolve("prepared");
        return Files.exists(file) && Files.readString(file).equals(key.toString());
    }

    void setRebuiltFor(PublicKey key) {
        DurableFile.write(path.resolve("prepared"), key.toString().getBytes(StandardCharsets.UTF_8));
    }

    boolean isReplicaStopped() {
        return Files.exists(path.resolve("stopped"));
    }

    void setReplicaStopped(boolean stopped) {
        if (stopped) {
            DurableFile.createMarker(path.resolve("stopped"));
        } else {
            DurableFile.delete(path.resolve("stopped"));
        }
    }

    static PublicKey publicKey(Bytes privateKey) {
        return new Ed25519().signer(privateKey).publicKey();
    }
}
