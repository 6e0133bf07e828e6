package io.pbft.trials.kafka;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.benchmarks.compare.Ports;
import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.benchmarks.programs.Poll;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import io.pbft.testing.TestCluster;
import io.pbft.zookeeper.ZookeeperFrontEnd;
import io.pbft.zookeeper.tree.TreeMachine;
import io.pbft.zookeeper.tree.TreeRequest;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooKeeper;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code tools/trials/run kafka}, which runs Apache Kafka on pbft with Byzantine and crash faults. */
@Command(
        name = "kafka",
        mixinStandardHelpOptions = true,
        description = {
            "Run unmodified Apache Kafka 3.9 with pbft instead of ZooKeeper, and check that no message is lost.",
            "One of 7 replicas falsifies all results, reads and events. While a producer and a consumer run,"
                    + " the primary is stopped, then Kafka's controller is killed. Topics are created throughout.",
            "The replicas run in this process with real disks and sockets. Kafka runs in separate processes."
        })
@SuppressWarnings("try") // ZooKeeper.close() throws InterruptedException.
public final class KafkaCommand implements Callable<Integer> {
    private static final int REPLICAS = 7;
    private static final int BYZANTINE_REPLICA = REPLICAS - 1;
    private static final int BROKERS = 2;
    private static final int SESSION_MILLIS = 10_000;
    private static final int POLL_MILLIS = 100;

    /** The number of messages to produce after the last fault. */
    private static final int MESSAGES_AFTER_FAULTS = 200;

    private static final ObjectMapper JSON = new ObjectMapper();

    @Option(names = "--rate", paramLabel = "R", description = "Messages per second (${DEFAULT-VALUE}).")
    private int rate = 200;

    @Option(names = "--seconds", paramLabel = "S", description = "Timeout of each step (${DEFAULT-VALUE}).")
    private int seconds = 180;

    private final long startNanos = System.nanoTime();

    @Override
    public Integer call() throws Exception {
        Path folder = Files.createTempDirectory("pbft-kafka-");
        printProgress("Kafka's output is in " + folder);
        InetSocketAddress anyPort = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
        try (TestCluster replicas = TestCluster.of(
                                () -> Services.of(new KvStateMachine()).with(TreeRequest.SERVICE, new TreeMachine()))
                        .withReplicas(REPLICAS)
                        .withLiar(BYZANTINE_REPLICA, "lie-reply,lie-read,lie-events")
                        .start();
                ZookeeperFrontEnd frontEnd = ZookeeperFrontEnd.start(replicas.clientConfig(0), anyPort)) {
            String address = "127.0.0.1:" + frontEnd.address().getPort();
            printProgress(REPLICAS + " replicas run, of which replica " + BYZANTINE_REPLICA
                    + " lies; a front end serves " + address);
            return startBrokersAndRun(folder, replicas, address);
        }
    }

    private int startBrokersAndRun(Path folder, TestCluster replicas, String address) throws Exception {
        try (KafkaProcesses kafka = new KafkaProcesses(folder, address, Ports.reserveConsecutive(BROKERS));
                ZooKeeper zookeeper = new ZooKeeper(address, SESSION_MILLIS, event -> {})) {
            for (int id = 0; id < BROKERS; id++) {
                kafka.startBroker(id);
            }
            for (int id = 0; id < BROKERS; id++) {
                int broker = id;
                await("broker " + id + " serves", () -> kafka.hasBrokerStarted(broker));
            }
            return runTrial(folder, replicas, kafka, zookeeper);
        }
    }

    private int runTrial(Path folder, TestCluster replicas, KafkaProcesses kafka, ZooKeeper zookeeper)
            throws Exception {
        makeTopic(kafka, folder, "first", BROKERS);
        Path sent = folder.resolve("producer.txt");
        Path read = folder.resolve("consumer.txt");
        try (Subprocess consumer = kafka.startTool(
                        "VerifiableConsumer", read, "--topic", "first", "--group-id", "g", "--verbose");
                Subprocess producer = kafka.startTool(
                        "VerifiableProducer", sent, "--topic", "first", "--throughput", Integer.toString(rate))) {
            await(
                    "messages are produced and consumed",
                    () -> !messageValues(read, "record_data").isEmpty());
            int primary = (int) (replicas.replica(0).status().view() % REPLICAS);
            replicas.stop(primary);
            printProgress("replica " + primary + ", the primary, is stopped");
            makeTopic(kafka, folder, "second", BROKERS);
            AtomicInteger found = new AtomicInteger(-1);
            await("Kafka has a controller", () -> {
                found.set(controllerId(zookeeper));
                return found.get() >= 0;
            });
            int controller = found.get();
            kafka.killBroker(controller);
            printProgress("broker " + controller + ", Kafka's controller, is killed");
            await("the other broker is the controller", () -> controllerId(zookeeper) == BROKERS - 1 - controller);
            makeTopic(kafka, folder, "third", 1);
            int before = messageValues(sent, "producer_send_success").size();
            await(
                    MESSAGES_AFTER_FAULTS + " messages more are produced",
                    () -> messageValues(sent, "producer_send_success").size() >= before + MESSAGES_AFTER_FAULTS);
            producer.stop();
            await("the producer has ended", () -> !producer.isAlive());
            TreeSet<String> acknowledged = messageValues(sent, "producer_send_success");
            await(
                    "the consumer has read all that was acknowledged",
                    () -> messageValues(read, "record_data").containsAll(acknowledged));
            printProgress(acknowledged.size() + " messages were acknowledged, and none of them is lost");
            return 0;
        }
    }

    private void makeTopic(KafkaProcesses kafka, Path folder, String name, int replicas) throws Exception {
        Path output = folder.resolve("topic-" + name + ".txt");
        try (Subprocess tool = kafka.startTool(
                "TopicCommand",
                output,
                "--create",
                "--topic",
                name,
                "--partitions",
                "3",
                "--replication-factor",
                Integer.toString(replicas))) {
            await("topic " + name + " is made", () -> !tool.isAlive());
        }
        if (!Files.readString(output).contains("Created topic " + name)) {
            throw new IOException("topic " + name + " could not be made; see " + output);
        }
    }

    /** Returns the controller's broker ID from ZooKeeper, or -1 if there is no controller or the read fails. */
    private static int controllerId(ZooKeeper zookeeper) throws IOException, InterruptedException {
        try {
            return JSON.readTree(zookeeper.getData("/controller", false, null))
                    .path("brokerid")
                    .asInt(-1);
        } catch (KeeperException e) {
            return -1;
        }
    }

    /** Returns the message values of the named events in a Kafka tool's JSON lines output. */
    private static TreeSet<String> messageValues(Path output, String name) throws IOException {
        TreeSet<String> values = new TreeSet<>();
        List<String> lines = new ArrayList<>(
                Files.readString(output, StandardCharsets.UTF_8).lines().toList());
        for (String line : lines) {
            if (line.startsWith("{") && line.endsWith("}") && line.contains(name)) {
                JsonNode message = JSON.readTree(line);
                values.add(message.path("value").asText());
            }
        }
        return values;
    }

    private void await(String what, Poll.Condition condition) throws IOException, InterruptedException {
        Poll.everyMillis(POLL_MILLIS, Duration.ofSeconds(seconds)).until(what, condition);
        printProgress(what);
    }

    private void printProgress(String what) {
        System.out.printf(Locale.ROOT, "%6.1f s  %s%n", (System.nanoTime() - startNanos) / 1e9, what);
    }
}
