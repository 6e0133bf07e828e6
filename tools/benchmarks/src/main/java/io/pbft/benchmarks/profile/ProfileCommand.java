package io.pbft.benchmarks.profile;

import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code tools/benchmarks/run profile}, which summarizes CPU use from flight recordings. */
@Command(
        name = "profile",
        mixinStandardHelpOptions = true,
        description = {
            "Print the CPU share of threads and methods from flight recordings (JFR) of replicas or clients.",
            "See tools/benchmarks/README.md for how to record a profile."
        },
        footer = {"Example:", "  tools/benchmarks/run profile recordings/*.jfr"})
public final class ProfileCommand implements Callable<Integer> {
    @Parameters(arity = "1..*", paramLabel = "FILE", description = "Recordings to aggregate.")
    private List<Path> files;

    @Option(names = "--top", defaultValue = "12", description = "Rows per table (${DEFAULT-VALUE}).")
    private int top;

    @Override
    public Integer call() throws Exception {
        ProfileSamples samples = new ProfileSamples();
        for (Path file : files) {
            samples.add(file);
        }
        System.out.print(samples.describe(top));
        return 0;
    }
}
