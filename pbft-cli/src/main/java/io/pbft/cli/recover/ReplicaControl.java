package io.pbft.cli.recover;

import java.io.IOException;
import java.util.concurrent.TimeUnit;

/** Stops and starts the replica. Both operations are idempotent. */
interface ReplicaControl {
    /** Returns only when no process of the replica is left. */
    void stop() throws IOException, InterruptedException;

    void start() throws IOException, InterruptedException;

    /** Checks that {@link #start} works, while the replica is still running. */
    default void checkStart() throws IOException, InterruptedException {
        start();
    }

    /** Reports that the agent could not create a process, as opposed to a command that ran and failed. */
    final class NotRunException extends IOException {
        private static final long serialVersionUID = 1;

        NotRunException(String command, IOException cause) {
            super("cannot run '" + command + "': " + cause.getMessage() + ". Restart the agent", cause);
        }
    }

    /** Runs the operator's shell commands. */
    record Shell(String stopCommand, String startCommand) implements ReplicaControl {
        private static final long TIMEOUT_MINUTES = 5;

        @Override
        public void stop() throws IOException, InterruptedException {
            run(stopCommand);
        }

        @Override
        public void start() throws IOException, InterruptedException {
            run(startCommand);
        }

        private static void run(String command) throws IOException, InterruptedException {
            Process process;
            try {
                process =
                        new ProcessBuilder("/bin/sh", "-c", command).inheritIO().start();
            } catch (IOException e) {
                throw new NotRunException(command, e);
            }
            if (!process.waitFor(TIMEOUT_MINUTES, TimeUnit.MINUTES)) {
                process.destroyForcibly();
                throw new IOException("'" + command + "' did not finish within " + TIMEOUT_MINUTES + " minutes");
            }
            if (process.exitValue() != 0) {
                throw new IOException("'" + command + "' exited with " + process.exitValue());
            }
        }
    }
}
