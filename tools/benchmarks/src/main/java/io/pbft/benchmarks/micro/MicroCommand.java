package io.pbft.benchmarks.micro;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code tools/benchmarks/run micro}, which runs the JMH benchmarks. */
@Command(
        name = "micro",
        mixinStandardHelpOptions = true,
        description = {
            "Run JMH microbenchmarks of signatures, encoding, digests, Merkle trees, the protocol",
            "core, the journal and checkpoints. Unknown options are forwarded to JMH."
        },
        footer = {
            "Examples:",
            "  tools/benchmarks/run micro --brief              all benchmarks in a few minutes",
            "  tools/benchmarks/run micro SignatureBench       one benchmark with JMH's default timing",
            "  tools/benchmarks/run micro CoreBench -prof gc"
        })
public final class MicroCommand implements Callable<Integer> {
    @Option(names = "--brief", description = "One fork, two warm-ups and three iterations of half a second.")
    private boolean brief;

    @Parameters(paramLabel = "ARG", description = "Benchmark names and options for JMH.")
    private @Nullable List<String> arguments;

    @Override
    public Integer call() throws Exception {
        List<String> all = new ArrayList<>();
        if (brief) {
            all.addAll(List.of("-f", "1", "-wi", "2", "-w", "500ms", "-i", "3", "-r", "500ms"));
        }
        all.addAll(List.of("-foe", "true"));
        all.addAll(arguments == null ? List.of() : arguments);
        org.openjdk.jmh.Main.main(all.toArray(String[]::new));
        return 0;
    }
}
