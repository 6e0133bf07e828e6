package io.pbft.trials.etcd;

import io.pbft.benchmarks.compare.Child;
import io.pbft.benchmarks.programs.EtcdCluster;
import io.pbft.benchmarks.programs.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Runs a test program that uses a client library. The programs are in {@code tools/trials/etcd}, and read the front end's
 * URL from the environment variable {@code ETCD_URL}.
 */
record LibraryTrial(List<String> command, Path workingDirectory, Map<String, String> environment) implements Trial {
    private static final int MINUTES_MAX = 5;

    static LibraryTrial jetcd() throws IOException, InterruptedException {
        Path classPath = Programs.maven(source("jetcd.xml"));
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        return new LibraryTrial(
                List.of(java, "-XX:TieredStopAtLevel=1", "-cp", classPath + "/*", "JetcdTrial.java"),
                source(""),
                Map.of());
    }

    static LibraryTrial node() throws IOException, InterruptedException {
        Path modules = Programs.npm("etcd3@1.1.2");
        return new LibraryTrial(
                List.of("node", "--test-reporter=spec", "node-trial.js"),
                source(""),
                Map.of("NODE_PATH", modules.toString()));
    }

    /**
     * The library comes from Debian's binary package, because Debian regenerates its protobuf classes. Its locks use an
     * interface that later versions of tenacity have removed.
     */
    static LibraryTrial python() throws IOException, InterruptedException {
        Path python = Programs.conda(
                        "python=3.11", "grpcio", "protobuf", "pytest", "hypothesis", "mock", "six", "tenacity=6")
                .resolve("bin/python");
        Path library = Programs.debian("trixie", Programs.debianArchitecture(), "python3-etcd3")
                .resolve("usr/lib/python3/dist-packages");
        Path tests = Programs.debianSource("trixie", "python-etcd3").resolve("tests");
        return new LibraryTrial(
                List.of(python.toString(), "-B", "python_trial.py", tests.toString()),
                source(""),
                Map.of(
                        "PYTHONPATH",
                        library.toString(),
                        "PATH",
                        EtcdCluster.binaries().toString()));
    }

    private static Path source(String name) throws IOException {
        return Path.of(Child.launcher())
                .resolveSibling("tools/trials/etcd")
                .toRealPath()
                .resolve(name);
    }

    @Override
    public void run(Steps steps) throws Exception {
        EmbeddedCluster.serve(steps, url -> {
            ProcessBuilder builder = new ProcessBuilder(command).directory(workingDirectory.toFile());
            builder.environment().putAll(environment);
            builder.environment().put("ETCD_URL", url);
            builder.environment()
                    .put("TMPDIR", Files.createDirectory(steps.file("tmp")).toString());
            builder.environment().put("no_proxy", "127.0.0.1");
            Process process = builder.inheritIO().start();
            try {
                boolean passed = process.waitFor(MINUTES_MAX, TimeUnit.MINUTES) && process.exitValue() == 0;
                steps.check("the client's tests pass", passed, process);
            } finally {
                process.destroyForcibly();
            }
        });
    }
}
