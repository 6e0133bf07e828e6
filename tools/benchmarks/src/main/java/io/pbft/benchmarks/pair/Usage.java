package io.pbft.benchmarks.pair;

import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.stream.IntStream;

/**
 * The writes and the CPU seconds of one side. Only {@code compilers} includes the JIT compilers.
 *
 * @param medianMillis the median latency since the previous sample
 * @param cores the time of each replica's core thread, which is 0 if its event loop runs the core
 */
record Usage(
        double seconds,
        long writes,
        double medianMillis,
        double replicas,
        double client,
        double compilers,
        List<Double> cores) {
    Usage since(Usage earlier) {
        return new Usage(
                seconds - earlier.seconds,
                writes - earlier.writes,
                medianMillis,
                replicas - earlier.replicas,
                client - earlier.client,
                compilers - earlier.compilers,
                IntStream.range(0, cores.size())
                        .mapToObj(i -> cores.get(i) - earlier.cores.get(i))
                        .toList());
    }

    double secondsPerWrite() {
        return (replicas + client) / writes;
    }

    double compilerShare() {
        return compilers / (replicas + client + compilers);
    }

    String describe() {
        double core = Collections.max(cores);
        return String.format(
                Locale.ROOT,
                "%,7.0f/s, p50 %4.0f ms, us per write: replicas %7.1f, client %6.1f, core %s; compilers %2.0f%%",
                writes / seconds,
                medianMillis,
                1e6 * replicas / writes,
                1e6 * client / writes,
                core > 0 ? String.format(Locale.ROOT, "%5.1f", 1e6 * core / writes) : "-",
                100 * compilerShare());
    }
}
