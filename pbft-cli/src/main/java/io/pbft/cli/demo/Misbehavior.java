package io.pbft.cli.demo;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.proof.Equivocation;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.support.CliException;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The observations that clients and correct replicas made of the demo's Byzantine replica.
 *
 * @param outvotedReplies the validly signed false results that clients received before f + 1 matching replies
 * @param view the cluster's view at the time of the observation
 * @param primary the primary of that view
 * @param evidence the evidence files of the correct replicas, relative to the cluster directory
 */
record Misbehavior(long outvotedReplies, long view, int primary, List<Path> evidence) {
    /** The primary of view 0, because only a primary can send conflicting PRE-PREPAREs. */
    static final int REPLICA = 0;

    /** With the default seed, the very first PRE-PREPARE splits the backups so that neither batch can commit. */
    static final String BEHAVIORS = "equivocate,lie-reply";

    static List<Path> findEvidence(Path cluster, int replicas) {
        return IntStream.range(0, replicas)
                .filter(id -> id != REPLICA)
                .mapToObj(id -> ReplicaFolder.of(cluster, id).evidence().toFile())
                .flatMap(directory -> Stream.ofNullable(directory.listFiles()).flatMap(Arrays::stream))
                .filter(file -> file.getName().endsWith(".pbft"))
                .map(File::toPath)
                .map(cluster::relativize)
                .sorted()
                .toList();
    }

    boolean isComplete() {
        return outvotedReplies > 0 && primary != REPLICA && !evidence.isEmpty();
    }

    /** Checks that the misbehavior happened. Reads only the evidence and {@code cluster.json}, and contacts no replica. */
    List<DemoReport.Check> check(ClusterDirectory directory) {
        Verifier verifier = new Verifier(ClusterConfig.read(directory.configFile(), new Ed25519()), new Ed25519(), 0);
        List<Path> invalid = evidence.stream()
                .filter(file -> !isProof(directory.path().resolve(file), verifier))
                .toList();
        return List.of(
                new DemoReport.Check(
                        "outvoted",
                        "clients received forged replies and outvoted them",
                        outvotedReplies > 0,
                        "no client counted a forged reply"),
                new DemoReport.Check(
                        "replaced",
                        "a view change replaced the Byzantine primary",
                        primary != REPLICA,
                        "it is the primary of view " + view),
                new DemoReport.Check(
                        "evidence",
                        "the evidence proves that replica " + REPLICA + " equivocated, checked with cluster.json alone",
                        !evidence.isEmpty() && invalid.isEmpty(),
                        evidence.isEmpty() ? "no correct replica stored evidence" : "no such proof in " + invalid));
    }

    private static boolean isProof(Path file, Verifier verifier) {
        try {
            Equivocation proof = Equivocation.decode(Bytes.wrap(Files.readAllBytes(file)));
            return proof.accused().equals(NodeId.replica(REPLICA)) && proof.verify(verifier);
        } catch (MalformedMessage e) {
            return false;
        } catch (IOException e) {
            throw CliException.usage("cannot read the evidence in " + file + ": " + e, e);
        }
    }
}
