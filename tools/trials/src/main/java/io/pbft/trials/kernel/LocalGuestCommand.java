package io.pbft.trials.kernel;

import io.pbft.guest.image.TarReader;
import io.pbft.guest.linux.Guest;
import io.pbft.guest.linux.Image;
import io.pbft.guest.linux.Program;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The unreplicated baseline for guests. */
@Command(
        name = "guest-local",
        description = "Run a guest without replication and forward a loopback port to it. Print its log when it ends.",
        mixinStandardHelpOptions = true)
public final class LocalGuestCommand implements Callable<Integer> {
    @Option(names = "--image", required = true, description = "Use this tar file as the root file system.")
    Path image;

    @Option(
            names = "--port",
            required = true,
            split = ":",
            paramLabel = "GUEST:HOST",
            hideParamSyntax = true,
            description = "Forward the loopback port HOST to the guest's port GUEST.")
    List<Integer> ports = new ArrayList<>();

    @Option(names = "--memory", description = "Limit the guest's memory to this many MiB. Default: ${DEFAULT-VALUE}.")
    long memory = 256;

    @Option(names = "--seconds", description = "Stop after this time. Default: ${DEFAULT-VALUE}.")
    long seconds = 3600;

    @Parameters(arity = "1..*", description = "The program and its arguments, after --.")
    List<String> argv = new ArrayList<>();

    @Override
    public Integer call() throws IOException {
        if (ports.size() != 2) {
            System.err.println("--port requires two ports, such as 6379:16379.");
            return 2;
        }
        Image root;
        try (InputStream in = Files.newInputStream(image)) {
            root = TarReader.read(in).toImage();
        }
        LocalGuest local = new LocalGuest(root, new Program(argv, List.of(), memory << 20, 1L << 30));
        local.serve(ports.get(0), ports.get(1), System.currentTimeMillis() + 1000 * seconds);
        System.out.writeBytes(local.guest().log());
        System.out.println("Unsupported system calls: " + local.guest().unsupportedCalls());
        Guest.Exit exit = local.guest().exitStatus();
        System.out.println(exit == null ? "Stopped after " + seconds + " seconds." : exit.reason());
        return exit == null ? 0 : exit.status();
    }
}
