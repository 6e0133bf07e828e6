package io.pbft.benchmarks.attack;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * On a shared machine whoever attacks takes processor time by its own appetite too. It runs only where a processor has nothing
 * else to do; what it takes all the same is measured ({@link Trial.Outcome#appetite}), since not every machine heeds priorities.
 */
final class Priority {
    private Priority() {}

    /** For good, with all threads that there are, and those that they start. Linux alone has this priority. */
    static void lowerThisProcess() {
        lower("/proc/self", "-iap");
    }

    /** For good, and no other one. */
    static void lowerThisThread() {
        lower("/proc/thread-self", "-ip");
    }

    /** @param link to a folder that has the number of what is meant as its name */
    private static void lower(String link, String options) {
        try {
            String self = String.valueOf(Files.readSymbolicLink(Path.of(link)).getFileName());
            new ProcessBuilder("chrt", options, "0", self)
                    .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                    .redirectError(ProcessBuilder.Redirect.INHERIT)
                    .start()
                    .waitFor();
        } catch (IOException e) {
            System.err.println("who attacks keeps its priority: " + e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
