package io.pbft.cli.service;

import io.pbft.cli.support.CliException;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.config.JarServices;
import io.pbft.replica.server.config.ServiceBuild;
import io.pbft.replica.service.Services;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;

/** The options that add the user's services to a replica. */
public final class ServiceOptions {
    @Option(
            names = "--service",
            paramLabel = "FILE.jar",
            description = "Also run the services in this jar. Repeat it for several jars. All replicas need the same"
                    + " jars at every start.")
    private List<Path> jarFiles = List.of();

    @Option(
            names = "--allow-service-change",
            description = "Start although the jars differ from those of the last start. They must still match the"
                    + " jars of the peers. Recent operations are executed again with the new code.")
    private boolean jarChangeAllowed;

    /**
     * Returns the built-in services together with those in the jars.
     *
     * @throws CliException if a jar cannot be loaded
     */
    public StateMachine load(Services builtIn) {
        Services all = builtIn;
        List<ServiceBuild> builds = new ArrayList<>();
        for (Path file : jarFiles) {
            ServiceJar jar = ServiceJar.load(file);
            all = jar.addTo(all);
            builds.addAll(jar.builds());
        }
        return new JarServices(all, builds, jarChangeAllowed);
    }

    /** @throws CliException if a jar cannot be loaded */
    public void requireLoadable() {
        load(Services.of(new KvStateMachine()));
    }

    /** Returns these options as arguments for a child process. */
    public List<String> arguments() {
        List<String> arguments = new ArrayList<>();
        jarFiles.forEach(file -> arguments.add("--service=" + file));
        if (jarChangeAllowed) {
            arguments.add("--allow-service-change");
        }
        return arguments;
    }

    /** Returns the {@code --service} options for a command that the user can paste, with a leading space. */
    public String toCommandLine() {
        return String.join(
                "", jarFiles.stream().map(ServiceOptions::toCommandLine).toList());
    }

    /** Returns the {@code --service} option for one jar, quoted for a shell and with a leading space. */
    public static String toCommandLine(Path file) {
        String path = file.toString();
        return " --service " + (path.matches("[\\w./-]+") ? path : "'" + path.replace("'", "'\\''") + "'");
    }
}
