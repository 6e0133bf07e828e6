package io.pbft.simulator;

import io.pbft.simulator.FaultScenarios.RandomRange;
import io.pbft.simulator.workload.WorkloadVersions;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Generates random operator actions on a healthy cluster: restarts, clock changes and reconfigurations. None of them
 * makes a replica faulty. Not thread-safe.
 */
final class OperatorActionGenerator {
    private static final int CLOCK_STEP_SECONDS_MAX = 3_600;

    private final SimOptions.Builder options;
    private final int replicas;
    private final long faultPeriodMicros;
    private final RandomRange random;

    OperatorActionGenerator(SimOptions.Builder options, int replicas, long faultPeriodMicros, RandomRange random) {
        this.options = options;
        this.replicas = replicas;
        this.faultPeriodMicros = faultPeriodMicros;
        this.random = random;
    }

    private boolean chance(int percent) {
        return random.between(0, 99) < percent;
    }

    private long randomTime() {
        return random.between(0, faultPeriodMicros);
    }

    /** Schedules graceful restarts, either as a rolling upgrade or of random replicas. */
    void addRestarts() {
        boolean inTurn = chance(40);
        long at = randomTime();
        for (long i = inTurn ? replicas : random.between(1, 4); i > 0; i--) {
            int replica = (int) (inTurn ? i - 1 : random.between(0, replicas - 1L));
            long back = at + random.between(1_000, 200_000);
            options.addFault(NodeFault.Kind.STOP, replica, at);
            options.addFault(NodeFault.Kind.RESTART, replica, back);
            at = inTurn ? back + random.between(0, 100_000) : randomTime();
        }
    }

    /**
     * Sets the clock of one replica or all replicas incorrectly, at startup or later, and then corrects it.
     *
     * @param wrongForEver a replica whose clock is never corrected, or a negative value for none
     */
    void addClockChanges(int wrongForEver) {
        long ahead = random.between(1, CLOCK_STEP_SECONDS_MAX) * (chance(50) ? 1 : -1);
        if (wrongForEver >= 0) {
            stepClock(wrongForEver, randomTime(), ahead);
            return;
        }
        long skewAtMicros = chance(40) ? 0 : randomTime();
        long fixAtMicros = skewAtMicros + random.between(1_000, faultPeriodMicros);
        boolean all = chance(50);
        int chosenReplica = (int) random.between(0, replicas - 1L);
        for (int replica = 0; replica < replicas; replica++) {
            if (all || replica == chosenReplica) {
                stepClock(replica, skewAtMicros, ahead);
                stepClock(replica, fixAtMicros + random.between(0, 100_000), -ahead);
            }
        }
    }

    private void stepClock(int replica, long micros, long seconds) {
        options.addFault(NodeFault.Kind.STEP_CLOCK, replica, micros, seconds + "s");
    }

    /** Restarts clients, some of them with a stepped clock. */
    void addClientRestarts() {
        for (long i = random.between(1, 3); i > 0; i--) {
            int client = (int) random.between(0, options.clients - 1L);
            long at = randomTime();
            if (chance(40)) {
                int skew = options.parameters.clockSkewMillis();
                options.addFault(NodeFault.Kind.STEP_CLIENT_CLOCK, client, at, random.between(-skew, skew) + "ms");
            }
            options.addFault(NodeFault.Kind.RESTART_CLIENT, client, at);
        }
    }

    /** Schedules administrative changes: added and revoked clients, key rotations, new permissions and activations. */
    void addAdminChanges() {
        int founders = options.clients;
        for (long i = random.between(0, 2); i > 0; i--) {
            options.addFault(NodeFault.Kind.ADD_CLIENT, options.clients, randomTime());
            options.clients++;
        }
        for (long i = random.between(1, 5); i > 0; i--) {
            int client = (int) random.between(0, options.clients - 1L);
            long at = randomTime();
            switch ((int) random.between(0, 7)) {
                case 0 -> options.addFault(NodeFault.Kind.CHANGE_RIGHTS, client, at);
                case 1, 2 ->
                    options.addFault(
                            NodeFault.Kind.ROTATE_ADMINISTRATOR,
                            (int) random.between(0, options.administrators - 1L),
                            at);
                case 3 -> {
                    // Client 0 is never revoked, so at least one client is served until the end.
                    if (client > 0 && client < founders) {
                        options.addFault(NodeFault.Kind.REVOKE_CLIENT, client, at);
                    }
                }
                default -> options.addFault(NodeFault.Kind.ROTATE_CLIENT, client, at);
            }
        }
        if (chance(30)) {
            options.addFault(
                    NodeFault.Kind.ACTIVATE_VERSION,
                    (int) random.between(2, WorkloadVersions.RANDOM_VERSION_MAX),
                    randomTime());
        }
    }

    /**
     * Schedules online reconfigurations that replace replicas, rotate their keys or change parameters.
     *
     * @param replacedMax the maximum number of replicas to replace, because clients are not notified of new replicas
     */
    void addEraChanges(int replacedMax) {
        SortedSet<Integer> replaced = new TreeSet<>();
        for (long i = random.between(1, 3); i > 0; i--) {
            int replica = (int) random.between(0, replicas - 1L);
            long at = randomTime();
            switch ((int) random.between(0, 3)) {
                case 0 -> {
                    int interval = (int) random.between(3, 16);
                    long window = Math.max(8, random.between(2L * interval, 4L * interval));
                    options.addFault(
                            NodeFault.Kind.CHANGE_PARAMETERS,
                            0,
                            at,
                            "checkpointInterval=" + interval + ",window=" + window);
                }
                case 1 -> options.addFault(NodeFault.Kind.ROTATE_REPLICA, replica, at);
                default -> {
                    if (replaced.size() < replacedMax && replaced.add(replica)) {
                        options.addFault(NodeFault.Kind.REPLACE_REPLICA, replica, at);
                    }
                }
            }
        }
    }

    /** Stops or crashes all replicas, and restarts them with different parameters. */
    void addOfflineReconfiguration() {
        long at = randomTime();
        NodeFault.Kind end = chance(50) ? NodeFault.Kind.STOP : NodeFault.Kind.CRASH;
        for (int replica = 0; replica < replicas; replica++) {
            options.addFault(end, replica, at);
        }
        String settings = "sessionWindow=" + random.between(4, 64) + ",sessionsPerClient=" + random.between(2, 8);
        options.addFault(NodeFault.Kind.CONFIGURE, 0, at + random.between(1_000, 1_999), settings);
        for (int replica = 0; replica < replicas; replica++) {
            options.addFault(NodeFault.Kind.RESTART, replica, at + random.between(2_000, 200_000));
        }
    }
}
