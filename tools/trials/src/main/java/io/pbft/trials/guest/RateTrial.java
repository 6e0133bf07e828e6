package io.pbft.trials.guest;

import io.pbft.benchmarks.compare.Child;
import io.pbft.benchmarks.compare.Ports;
import io.pbft.benchmarks.programs.Programs;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/** Measures Valkey's SET rate with 50 connections, values of 100 bytes and 100,000 keys. */
final class RateTrial {
    static final int CONNECTIONS = 50;
    private static final int FIRST_REQUESTS = 1_000;

    private RateTrial() {}

    /** Returns the requests per second, and prints how the rate developed during the warm-up. */
    static long measure(String label, int port, int warmUp, int seconds) throws IOException, InterruptedException {
        String[] result = benchmark(port, FIRST_REQUESTS);
        for (long start = System.nanoTime(); System.nanoTime() - start < warmUp * 1_000_000_000L; ) {
            System.err.print(rate(result) + " ");
            result = benchmark(port, Math.max(FIRST_REQUESTS, 3 * rate(result)));
        }
        System.err.println(rate(result) + " SET/s during the warm-up");
        result = benchmark(port, seconds * rate(result));
        System.out.printf(
                Locale.ROOT,
                "rate: %-22s %,7d SET/s, median %s ms, 99th percentile %s ms, maximum %s ms%n",
                label,
                rate(result),
                result[4],
                result[6],
                result[7]);
        return rate(result);
    }

    private static long rate(String[] result) {
        return Math.round(Double.parseDouble(result[1]));
    }

    /** Returns the columns of the benchmark's CSV output. */
    private static String[] benchmark(int port, long requests) throws IOException, InterruptedException {
        String output = Shell.run(Shell.words(
                List.of("redis-benchmark", "--csv", "-h", "127.0.0.1", "-t", "set", "-d", "100", "-r", "100000"),
                "-p",
                port,
                "-c",
                CONNECTIONS,
                "-n",
                requests));
        return Shell.find("(\"SET\",.*)", output).replace("\"", "").split(",", -1);
    }

    /** Measures the cluster's own key-value service with as many outstanding writes of the same size. */
    static long keyValue(Path directory, int warmUp, int seconds) throws IOException, InterruptedException {
        String report = Shell.pbft(
                "bench",
                "--dir",
                directory,
                "--clients",
                1,
                "--outstanding",
                CONNECTIONS,
                "--size",
                100,
                "--warm-up",
                warmUp,
                "--seconds",
                seconds,
                "--json");
        long rate = Long.parseLong(Shell.find("\"operationsPerSecond\" ?: ?(\\d+)", report));
        System.out.printf(Locale.ROOT, "rate: %-22s %,7d PUT/s%n", "key-value service", rate);
        return rate;
    }

    /** Runs the same Debian release of Valkey on this machine's CPU, with that release's libraries. */
    static long nativeServer(Path scratch, int seconds) throws IOException, InterruptedException {
        Path root = Programs.debianWithDependencies("trixie", Programs.debianArchitecture(), "valkey-server");
        Path loader;
        try (Stream<Path> files = Files.find(
                root.resolve("usr/lib"),
                2,
                (file, attributes) -> attributes.isRegularFile()
                        && String.valueOf(file.getFileName()).startsWith("ld-linux"))) {
            loader = files.findFirst().orElseThrow(() -> new IOException("There is no dynamic loader in " + root));
        }
        int port = Ports.free(1).get(0);
        Child server = Child.server(
                Shell.words(
                        List.of(loader.toString(), "--library-path", String.valueOf(loader.getParent())),
                        root.resolve("usr/bin/valkey-server"),
                        "--bind",
                        "127.0.0.1",
                        "--port",
                        port,
                        "--save",
                        "",
                        "--dir",
                        scratch),
                scratch.resolve("native.log"));
        try {
            Shell.await("the native server listens", () -> listens(port));
            return measure("native server", port, 0, Math.min(seconds, 3));
        } finally {
            server.kill();
        }
    }

    static boolean listens(int port) {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
            return socket.isConnected();
        } catch (IOException e) {
            return false;
        }
    }
}
