package io.pbft.benchmarks.attack;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Runs attackers at idle CPU priority, so that they do not slow the cluster merely by sharing its machine. Not every
 * system honors priorities, so their CPU use is also measured ({@link AttackTrial.Outcome#appetite}).
 */
final class IdleCpuPriority {
    private IdleCpuPriority() {}

    /** Permanently lowers the priority of all current and future threads. Works only on Linux. */
    static void lowerThisProcess() {
        lower("/proc/self", "-iap");
    }

    /** Permanently lowers the priority of the calling thread only. */
    static void lowerThisThread() {
        lower("/proc/thread-self", "-ip");
    }

    /** @param link a symbolic link to a directory that is named after the process or thread ID */
    private static void lower(String link, String options) {
        try {
            String self = String.valueOf(Files.readSymbolicLink(Path.of(link)).getFileName());
            new ProcessBuilder("chrt", options, "0", self)
                    .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                    .redirectError(ProcessBuilder.Redirect.INHERIT)
                    .start()
                    .waitFor();
        } catch (IOException e) {
            System.err.println("Cannot lower the attacker's priority: " + e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
