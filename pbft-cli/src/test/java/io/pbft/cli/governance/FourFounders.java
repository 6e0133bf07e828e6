package io.pbft.cli.governance;

import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.net.FreePorts;
import java.nio.file.Path;
import java.util.List;

/** The organizations Acme, Birch, Cedar and Delta, whose replicas run in this JVM. */
final class FourFounders implements AutoCloseable {
    static final List<String> NAMES = List.of("acme", "birch", "cedar", "delta");

    final Consortium orgs;

    /** The ports of the founders' replicas, followed by spare ones. */
    final List<Integer> ports = FreePorts.reserveOn("127.0.0.1", 6);

    /** The genesis, followed by its approvals. */
    final List<Path> genesis;

    final Replicas replicas = new Replicas();

    /** Founds a cluster with a threshold of 3 and a ledger. */
    FourFounders(Path root) throws Exception {
        this(root, "--threshold 3 --parameter ledger=1 --parameter checkpointInterval=4 --parameter window=16");
    }

    /** Founds a cluster with the given options of {@code genesis build}. */
    FourFounders(Path root, String options) throws Exception {
        orgs = new Consortium(root);
        genesis = orgs.found(NAMES, ports, options);
        for (String org : NAMES) {
            start(org, NAMES.indexOf(org));
        }
    }

    void start(String machine, int id) {
        replicas.start(orgs.dir(machine), id, new KvStateMachine());
    }

    void stop(int id) {
        replicas.stop(id);
    }

    ClusterConfig config(String machine) {
        return new ClusterDirectory(orgs.dir(machine)).readNewestConfig();
    }

    /** Makes a change without Delta, and returns the proposal. */
    Path pass(String command, Object... arguments) throws Exception {
        return passWith("cedar", command, arguments);
    }

    /** Has Acme propose and submit a change that it approves together with Birch and {@code third}. */
    Path passWith(String third, String command, Object... arguments) throws Exception {
        Path proposal = orgs.propose("acme", command, arguments);
        awaitCharter("birch");
        awaitCharter(third);
        orgs.pass(proposal, "acme", "birch", third);
        return proposal;
    }

    /** Waits until the replica in a directory has stored the charter that Acme knows. */
    void awaitCharter(String machine) throws Exception {
        Eventually.holds(
                machine + " has the current charter",
                () -> config(machine).charter().equals(config("acme").charter()));
    }

    /** Stops Cedar's replica for one ordered request, which then needs the votes of all other replicas. */
    void assertQuorumWithoutCedar() throws Exception {
        stop(2);
        orgs.run("acme", "config");
        start("cedar", 2);
    }

    @Override
    public void close() {
        replicas.stopAll();
    }
}
