package io.pbft.trials.guest;

import io.pbft.checkpoint.io.Directories;
import java.io.IOException;
import java.nio.file.Path;

/** Increments a Valkey counter on open connections while one replica at a time fails in a different way. */
final class FaultsTrial {
    private static final int INCREMENTS_PER_PHASE = 500;

    private final GuestCluster cluster;
    private final CounterClients clients;

    private FaultsTrial(GuestCluster cluster, CounterClients clients) {
        this.cluster = cluster;
        this.clients = clients;
    }

    static void run(GuestCluster cluster) throws IOException, InterruptedException {
        try (CounterClients clients = new CounterClients(cluster.startGuest(GuestServer.VALKEY))) {
            FaultsTrial trial = new FaultsTrial(cluster, clients);
            trial.awaitProgressAndReport("warm-up");
            trial.awaitProgressAndReport("no fault");
            trial.flipBit(GuestCluster.REPLICAS - 1);
            trial.loseDisk(trial.replicaAfterPrimary(1));
            trial.runByzantineReplica(trial.replicaAfterPrimary(2));
            trial.killPrimary();
            System.out.println("faults: " + clients.stopAndCheck() + " increments on " + CounterClients.CONNECTIONS
                    + " connections, with no gap, repeat or broken connection");
        }
    }

    /** Reports the pause that clients see if the primary is killed. */
    static void failover(GuestCluster cluster) throws IOException, InterruptedException {
        try (CounterClients clients = new CounterClients(cluster.startGuest(GuestServer.VALKEY))) {
            FaultsTrial trial = new FaultsTrial(cluster, clients);
            trial.awaitProgressAndReport("no fault");
            trial.killPrimary();
            clients.stopAndCheck();
        }
    }

    private void flipBit(int id) throws IOException, InterruptedException {
        Shell.check(cluster.divergenceCount(id) == 0, "Replica " + id + " diverged before the fault");
        cluster.replica(id).sendLine(CounterClients.CANARY);
        Shell.await("replica " + id + " detects the flipped bit", () -> cluster.divergenceCount(id) > 0);
        cluster.awaitAgreement(id);
        long divergences = cluster.divergenceCount(id);
        cluster.awaitAgreement(id);
        Shell.check(cluster.divergenceCount(id) == divergences, "Replica " + id + " keeps diverging");
        awaitProgressAndReport("a bit of guest memory flipped, and the replica recovered");
    }

    private void loseDisk(int id) throws IOException, InterruptedException {
        cluster.replica(id).kill();
        Path data = cluster.directory().resolve("replica-" + id);
        Directories.delete(data.resolve("journal"));
        Directories.delete(data.resolve("state"));
        cluster.startReplica(id, "--rejoin");
        cluster.awaitAgreement(id);
        Shell.await(
                "replica " + id + " votes again",
                () -> cluster.requireStatus(id).state().equals("NORMAL"));
        awaitProgressAndReport("a disk was lost, and the replica rejoined");
    }

    private void runByzantineReplica(int id) throws IOException, InterruptedException {
        cluster.replica(id).kill();
        cluster.startReplica(id, "--byzantine", "lie-reply,lie-events", "--i-know-this-is-a-test");
        cluster.awaitAgreement(id);
        awaitProgressAndReport("a replica falsified its replies");
        cluster.replica(id).kill();
        cluster.startReplica(id);
        cluster.awaitAgreement(id);
        awaitProgressAndReport("that replica restarted from its disk");
    }

    private int replicaAfterPrimary(int distance) throws IOException {
        return (int) ((cluster.requireStatus(0).view() + distance) % GuestCluster.REPLICAS);
    }

    private void killPrimary() throws IOException, InterruptedException {
        long view = cluster.requireStatus(0).view();
        int primary = replicaAfterPrimary(0);
        cluster.replica(primary).kill();
        awaitProgressAndReport("the primary was killed");
        Shell.check(
                cluster.requireStatus((primary + 1) % GuestCluster.REPLICAS).view() > view, "The view did not change");
        cluster.startReplica(primary);
        cluster.awaitAgreement(primary);
        cluster.recordBaseline();
    }

    private void awaitProgressAndReport(String phase) throws IOException, InterruptedException {
        long target = clients.count() + INCREMENTS_PER_PHASE;
        Shell.await("the counter advances after: " + phase, () -> clients.count() >= target);
        System.out.println("faults: " + phase + "; longest pause " + clients.takeLongestPauseMillis() + " ms");
    }
}
