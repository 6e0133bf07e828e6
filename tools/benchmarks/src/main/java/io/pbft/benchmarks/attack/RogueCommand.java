package io.pbft.benchmarks.attack;

import io.pbft.client.ClientConfig;
import io.pbft.crypto.NativeProvider;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Runs an external attacker in its own process until standard input is closed. */
@Command(name = "rogue", hidden = true)
public final class RogueCommand implements Callable<Integer> {
    @Option(names = "--dir", required = true)
    private Path dir;

    /** An identity that no honest client of the trial uses. */
    @Option(names = "--client", required = true)
    private int client;

    @Option(names = "--way", required = true)
    private String behavior;

    @Override
    public Integer call() throws Exception {
        NativeProvider.register();
        ClientConfig config = ClientConfig.fromDirectory(dir, client);
        try (AutoCloseable attack = behavior.equals("strangers")
                ? UnauthenticatedPeers.start(config.cluster())
                : RogueClient.connect(config, RogueClient.Behavior.of(behavior))) {
            // Lower the priority only after startup, which would otherwise take a minute on a busy machine.
            IdleCpuPriority.lowerThisProcess();
            System.out.println("READY " + attack.getClass().getSimpleName());
            while (System.in.read() >= 0) {
                // The parent process stops the attacker by closing standard input.
            }
        }
        return 0;
    }
}
