package io.pbft.trials.zookeeper;

import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code tools/trials/run zookeeper}, a differential test of pbft against ZooKeeper. */
@Command(
        name = "zookeeper",
        mixinStandardHelpOptions = true,
        description = "Send the same random client calls to ZooKeeper and to pbft, and compare the outcome of"
                + " each: result, error, Stat, watch events.")
public final class ZookeeperCommand implements Callable<Integer> {
    @Option(names = "--seed", paramLabel = "S", description = "The first seed (${DEFAULT-VALUE}).")
    private long seed;

    @Option(names = "--seeds", paramLabel = "N", description = "Number of seeds (${DEFAULT-VALUE}).")
    private int seeds = 10;

    @Option(names = "--calls", paramLabel = "N", description = "Calls per seed (${DEFAULT-VALUE}).")
    private int calls = 1_000;

    @Option(names = "--show", description = "Print each call and its outcome.")
    private boolean show;

    @Override
    public Integer call() throws Exception {
        try (ServerPair both = new ServerPair()) {
            for (long next = seed; next < seed + seeds; next++) {
                Optional<String> difference =
                        both.firstDifference(next, calls, show ? System.out::println : line -> {});
                if (difference.isPresent()) {
                    System.out.println("different: " + difference.get());
                    return 1;
                }
                System.out.println("seed " + next + ": " + calls + " calls, no difference");
            }
            return 0;
        }
    }
}
