package io.pbft.trials.chaos;

import io.pbft.benchmarks.sites.Sites;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.Stream;

/** Runs short system commands. */
final class Programs {
    private Programs() {}

    /** Returns the command's output, and fails unless it exits with 0. */
    static String run(Object... words) throws IOException {
        return output(builder(words).start(), words);
    }

    static String runAt(Sites sites, int site, Object... words) throws IOException {
        return output(sites.start(site, builder(words)), words);
    }

    private static ProcessBuilder builder(Object... words) {
        return new ProcessBuilder(Stream.of(words).map(Object::toString).toList()).redirectErrorStream(true);
    }

    private static String output(Process process, Object... words) throws IOException {
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
        if (process.onExit().join().exitValue() != 0) {
            throw new IOException("Cannot run " + List.of(words) + ": " + output);
        }
        return output;
    }
}
