package io.pbft.trials.kafka;

import io.pbft.benchmarks.Programs;
import io.pbft.benchmarks.compare.Subprocess;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Runs Apache Kafka brokers and tools as separate processes. */
final class KafkaProcesses implements AutoCloseable {
    private static final List<String> BROKER_JVM_OPTIONS = List.of("-Xmx512m", "-XX:+UseSerialGC");
    private static final List<String> TOOL_JVM_OPTIONS =
            List.of("-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1");

    private final Path directory;
    private final String zookeeper;
    private final List<Integer> ports;
    private final TreeMap<Integer, Subprocess> brokers = new TreeMap<>();

    /**
     * @param zookeeper the ZooKeeper connection string
     * @param ports one port per broker
     */
    KafkaProcesses(Path directory, String zookeeper, List<Integer> ports) {
        this.directory = directory;
        this.zookeeper = zookeeper;
        this.ports = ports;
    }

    /** Starts a broker without waiting for it to become ready. */
    void startBroker(int id) throws IOException {
        Path logging = directory.resolve("log4j.properties");
        Files.writeString(logging, """
            log4j.rootLogger=INFO, out
            log4j.appender.out=org.apache.log4j.ConsoleAppender
            log4j.appender.out.layout=org.apache.log4j.PatternLayout
            log4j.appender.out.layout.ConversionPattern=%s{ISO8601} %p %m (%c)%n
            """);
        Path settings = directory.resolve("broker-" + id + ".properties");
        Files.writeString(
                settings, """
                    broker.id=%s
                    listeners=PLAINTEXT://127.0.0.1:%s
                    log.dirs=%s
                    zookeeper.connect=%s
                    offsets.topic.replication.factor=%s
                    offsets.topic.num.partitions=3
                    """.formatted(id, ports.get(id), directory.resolve("broker-" + id), zookeeper, ports.size()));
        List<String> jvm = new ArrayList<>(BROKER_JVM_OPTIONS);
        jvm.add("-Dlog4j.configuration=" + logging.toUri());
        brokers.put(id, Subprocess.startLogged(command(jvm, "kafka.Kafka", List.of(settings.toString())), log(id)));
    }

    private Path log(int id) {
        return directory.resolve("broker-" + id + ".log");
    }

    boolean hasBrokerStarted(int id) throws IOException {
        return Files.readString(log(id), StandardCharsets.UTF_8).contains("started (kafka.server.KafkaServer)");
    }

    /** Sends SIGKILL. */
    void killBroker(int id) {
        Subprocess broker = brokers.remove(id);
        if (broker != null) {
            broker.kill();
        }
    }

    /** Starts a Kafka tool that connects to the brokers and writes to {@code output}. */
    Subprocess startTool(String name, Path output, String... arguments) throws IOException {
        List<String> all = new ArrayList<>(List.of("--bootstrap-server", bootstrapServers()));
        all.addAll(List.of(arguments));
        return Subprocess.startLogged(command(TOOL_JVM_OPTIONS, "org.apache.kafka.tools." + name, all), output);
    }

    private String bootstrapServers() {
        return ports.stream().map(port -> "127.0.0.1:" + port).collect(Collectors.joining(","));
    }

    private static List<String> command(List<String> jvm, String main, List<String> arguments) throws IOException {
        String file = System.getProperty("kafka.class.path");
        if (file == null) {
            throw new IllegalStateException("Start this program with tools/trials/run, which downloads Kafka.");
        }
        String classPath = Files.readString(Path.of(file)).strip();
        return Programs.commandLine(Programs.jdkTool("java"), jvm, "-cp", classPath, main, arguments);
    }

    @Override
    public void close() {
        brokers.values().forEach(Subprocess::kill);
    }
}
