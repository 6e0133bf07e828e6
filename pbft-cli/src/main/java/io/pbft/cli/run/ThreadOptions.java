package io.pbft.cli.run;

import io.pbft.replica.server.ServerOptions;
import io.pbft.support.CliException;
import java.util.Optional;
import picocli.CommandLine.Option;

/** The options that override a replica's thread counts. */
final class ThreadOptions {
    @Option(
            names = "--verifier-threads",
            paramLabel = "N",
            description = "Verify signatures on N threads (default: half the CPUs, at least 2). With 0, the default on"
                    + " one or two CPUs, a single thread does all the work of a request.")
    private Optional<Integer> verifiers = Optional.empty();

    @Option(
            names = "--network-threads",
            paramLabel = "N",
            description = "Serve the connections on N threads (default: a quarter of the CPUs, at least 1).")
    private Optional<Integer> network = Optional.empty();

    @Option(
            names = "--reply-threads",
            paramLabel = "N",
            description = "Sign replies on N threads (default: an eighth of the CPUs, at least 1).")
    private Optional<Integer> replies = Optional.empty();

    /** @throws CliException if a count is out of range or would have no effect */
    ServerOptions applyTo(ServerOptions defaults) {
        ServerOptions options = defaults.withVerifierThreads(
                        checked("--verifier-threads", verifiers.orElse(defaults.verifierThreads()), 0))
                .withNetworkThreads(checked("--network-threads", network.orElse(defaults.networkThreads()), 1))
                .withReplyThreads(checked("--reply-threads", replies.orElse(defaults.replyThreads()), 1));
        if (options.verifierThreads() == 0 && (network.isPresent() || replies.isPresent())) {
            throw CliException.usage((network.isPresent() ? "--network-threads" : "--reply-threads")
                    + " has no effect without verifier threads, because a single thread then does all the work. Set"
                    + " --verifier-threads to 1 or more");
        }
        return options;
    }

    private static int checked(String option, int count, int min) {
        if (count < min || count > ServerOptions.THREADS_MAX) {
            throw CliException.usage(
                    option + ": expected " + min + " to " + ServerOptions.THREADS_MAX + ", found " + count);
        }
        return count;
    }
}
