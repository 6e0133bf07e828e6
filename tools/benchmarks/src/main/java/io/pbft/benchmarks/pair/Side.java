package io.pbft.benchmarks.pair;

import io.pbft.benchmarks.Driver;
import io.pbft.benchmarks.compare.PbftDriver;
import io.pbft.benchmarks.compare.Ports;
import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.benchmarks.programs.JvmCpuTime;
import io.pbft.benchmarks.programs.Poll;
import io.pbft.cli.load.LoadGenerator;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** Four replicas and a client process of one build. They end with this JVM. */
final class Side {
    private static final int REPLICAS = 4;

    final String name;
    final Subprocess client;
    private final Subprocess up;
    private final Path log;

    /** Installs the jar like a package, so that a build during the run cannot affect it, and starts the processes. */
    Side(Path home, Path jar, int keys, List<String> jvmOptions, PbftDriver.Callbacks callbacks) throws IOException {
        name = String.valueOf(home.getFileName());
        log = home.resolve("up.log");
        Path cluster = home.resolve("cluster");
        Path library =
                Files.copy(jar, Files.createDirectories(home.resolve("lib")).resolve("pbft.jar"));
        Path launcher = Files.copy(
                launcherOf(jar), Files.createDirectories(home.resolve("bin")).resolve("pbft"));
        System.out.println(name + ": " + jar + ", started by " + launcherOf(jar));
        List<String> options = new ArrayList<>(jvmOptions);
        options.add(JvmCpuTime.KEEP_COMPILER_THREADS);
        up = Subprocess.startLogged(
                List.of(
                        "env",
                        // A class archive would take longer to create than it saves.
                        "PBFT_CACHE=/dev/null",
                        "PBFT_JAVA_OPTS=" + String.join(" ", options),
                        launcher.toString(),
                        "up",
                        "--dir=" + cluster,
                        "--clients=" + keys,
                        "--base-port=" + Ports.reserveConsecutive(REPLICAS).get(0)),
                log);
        List<String> command = new ArrayList<>(Subprocess.javaCommand(
                PairClient.class.getName(), options, List.of(cluster.toString(), callbacks.name())));
        command.set(command.indexOf("-cp") + 1, copyLoadClasses(home.resolve("load")) + ":" + library);
        client = Subprocess.startPiped(command, home.resolve("client.log"));
    }

    private static Path launcherOf(Path jar) {
        return jar.endsWith(PairCommand.JAR_IN_CHECKOUT)
                ? jar.resolveSibling("../../pbft").normalize()
                : Path.of(Subprocess.launcherPath());
    }

    /** These classes precede the jar on the class path, so both sides use this checkout's load generator. */
    private static Path copyLoadClasses(Path directory) throws IOException {
        List<String> resources = new ArrayList<>(List.of("logback.xml"));
        for (Class<?> host : List.of(PairClient.class, PbftDriver.class, Driver.class, LoadGenerator.class)) {
            for (Class<?> member : host.getNestMembers()) {
                resources.add(member.getName().replace('.', '/') + ".class");
            }
        }
        for (String resource : resources) {
            Path copy = directory.resolve(resource);
            Files.createDirectories(Objects.requireNonNull(copy.getParent()));
            try (InputStream in = Objects.requireNonNull(ClassLoader.getSystemResourceAsStream(resource))) {
                Files.copy(in, copy);
            }
        }
        return directory;
    }

    void awaitReplicas() throws IOException, InterruptedException {
        Poll.everyMillis(200, Duration.ofMinutes(3)).until(log + " reports that the replicas are up", () -> {
            up.checkAlive();
            return Files.readString(log).contains("are up");
        });
    }

    Usage usage() throws IOException {
        List<Long> replicas =
                up.children().stream().map(ProcessHandle::pid).sorted().toList();
        if (replicas.size() != REPLICAS) {
            throw new IOException("A replica of the " + name + " has exited; see " + log);
        }
        client.sendLine("count");
        String[] counted = client.awaitLine("WRITES").split(" ", -1);
        return new Usage(
                System.nanoTime() / 1e9,
                Long.parseLong(counted[0]),
                Long.parseLong(counted[1]) / 1e3,
                replicas.stream().mapToDouble(JvmCpuTime::seconds).sum(),
                JvmCpuTime.seconds(client.pid()),
                replicas.stream().mapToDouble(JvmCpuTime::compilerSeconds).sum()
                        + JvmCpuTime.compilerSeconds(client.pid()),
                replicas.stream()
                        .map(pid -> JvmCpuTime.threadSeconds(pid, "-core"))
                        .toList());
    }
}
