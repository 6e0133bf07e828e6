package io.pbft.cli.run;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.support.ShutdownSignal;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;

/** Keeps a container running on an empty volume, so that the operator can run {@code pbft provision} in it. */
final class Provisioning {
    private static final long POLL_MILLIS = 250;

    private Provisioning() {}

    /** Waits for {@code cluster.json}, which provisioning writes last. Returns false if the process must stop. */
    static boolean await(ClusterDirectory directory, Logger log) throws Exception {
        if (directory.hasConfig()) {
            return true;
        }
        CountDownLatch stop = new CountDownLatch(1);
        return ShutdownSignal.runWithStopHook(
                () -> {
                    log.warn(
                            "{} is not provisioned, so this replica waits. If it has never run, execute 'pbft provision"
                                    + " --first-start' in this container. If its volume was lost, execute 'pbft"
                                    + " provision --rejoin'",
                            directory.path());
                    while (!stop.await(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
                        if (directory.hasConfig()) {
                            return true;
                        }
                    }
                    return false;
                },
                stop::countDown);
    }
}
