package io.pbft.benchmarks.attack;

import io.pbft.crypto.NativeProvider;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ServerOptions;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Runs a replica for an attack trial. It reads the commands {@code attack WAY} and {@code relent} from standard input,
 * prints {@code DONE} after each, and exits at the end of input.
 */
@Command(name = "trial-replica", hidden = true)
public final class TrialReplicaCommand implements Callable<Integer> {
    private static final String ATTACK_COMMAND_PREFIX = "attack ";

    @Option(names = "--dir", required = true)
    private Path dir;

    @Option(names = "--id", required = true)
    private int id;

    @Override
    public Integer call() throws Exception {
        NativeProvider.register();
        SwitchableCorruption lies = new SwitchableCorruption();
        ServerOptions options = ServerOptions.DEFAULT.withCorruption(lies);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        try (ReplicaServer server = ReplicaServer.fromDirectory(dir, id, new KvStateMachine(), options)) {
            System.out.println("READY " + server.adminPort());
            for (String line = in.readLine(); line != null; line = in.readLine()) {
                if (line.startsWith(ATTACK_COMMAND_PREFIX)) {
                    lies.startAttack(line.substring(ATTACK_COMMAND_PREFIX.length()));
                } else {
                    lies.stopAttack();
                }
                System.out.println("DONE");
            }
        }
        return 0;
    }
}
