package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertAll;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.TestToken;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.governance.ChangedConsortium.LocalFiles;
import io.pbft.cli.governance.CommandScript.Step;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.text.Json;
import io.pbft.zookeeper.jute.JuteWriter;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Runs one {@link CommandScript}. Only servers get their own process, because they change settings of the whole JVM. */
final class ScriptRunner implements AutoCloseable {
    private static final HttpClient HTTP =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    private final ChangedConsortium cluster;
    private final LocalFiles files;
    private final Path scratch;
    private final int port = FreePorts.reserveOn("127.0.0.1", 1).get(0);
    private final Map<String, Object> variables = new HashMap<>();
    private PbftProcess server;

    ScriptRunner(ChangedConsortium cluster, LocalFiles files, Path scratch) {
        this.cluster = cluster;
        this.files = files;
        this.scratch = scratch;
        variables.putAll(Map.of(
                "shared", cluster.shared(),
                "genesis", cluster.shared().resolve("genesis.json"),
                "jars", cluster.shared().resolve("jars"),
                "ledger", cluster.ledger(),
                "key", ClusterDirectory.placeholderKey(),
                "port", port,
                "run", files == LocalFiles.CURRENT ? 0 : 1));
    }

    /** Continues after a failure, so that all failures are reported and the script's last steps restore the cluster. */
    void run(CommandScript script) {
        assertAll(script.steps().stream().map(step -> () -> {
            System.out.println(Instant.now() + " " + files + " " + step);
            CommandRun run =
                    step.isCommand() ? runCommand(step) : new CommandRun(0, runAction(expand(step.words())), "");
            System.out.println(run);
            check(step, run);
        }));
    }

    private CommandRun runCommand(Step step) throws Exception {
        Path dir = cluster.prepare(step.machine(), files, scratch);
        variables.put("dir", dir);
        List<String> words = expand(step.words());
        if (step.command().findOption("--dir") != null && !words.contains("--dir")) {
            words.add("--dir=" + dir);
        }
        if (step.isServer()) {
            close();
            server = PbftProcess.start(words.toArray());
            Eventually.holds(step.toString(), () -> !server.handle().isAlive() || isListening());
            return new CommandRun(
                    server.handle().isAlive() ? 0 : server.result().exit(), "", server.err());
        }
        if (words.contains("--propose")) {
            cluster.recordAcceptance(Path.of(words.get(words.indexOf("--propose") + 1)), step.text());
        }
        int redirect = words.indexOf(">");
        Path output = redirect < 0 ? scratch.resolve("output") : Path.of(words.remove(redirect + 1));
        words.remove(">");
        CommandRun run = TestToken.run(words.toArray());
        Files.writeString(output, run.out());
        if (words.contains("--json")) {
            run.out()
                    .lines()
                    .forEach(line -> assertThat(Json.parse(line)).as("%s", step).isNotEmpty());
        }
        return run;
    }

    private String runAction(List<String> words) throws Exception {
        switch (words.get(0)) {
            case "pass" -> {
                return cluster.pass(Path.of(words.get(1)));
            }
            case "post" -> {
                return post(words.get(1), words.get(2));
            }
            case "await-log" ->
                server.awaitErr(line -> line.contains(String.join(" ", words.subList(1, words.size()))));
            case "await-replicas" -> {
                server.awaitErr(line -> line.contains(" serves"));
                cluster.awaitReplicas();
            }
            case "stop" -> cluster.stop(words.get(1));
            case "stop-for-recovery" -> cluster.stopForRecovery(words.get(1));
            case "start" -> {
                close();
                cluster.start(words.get(1));
                cluster.awaitReplicas();
            }
            case "sign" -> sign(Path.of(words.get(1)), Path.of(words.get(2)));
            case "open-zookeeper-session" -> openZookeeperSession();
            default -> throw new IllegalArgumentException("unknown action: " + words);
        }
        return "";
    }

    private void check(Step step, CommandRun run) {
        String description = step + "\n" + run;
        int exit = 0;
        for (String expectation : step.expectations()) {
            String own = expectation.replaceFirst("^" + files.name().toLowerCase(Locale.ROOT) + " ", "");
            if (own.matches("(current|genesis) .*")) {
                continue;
            }
            Matcher parts = Pattern.compile("(?:exit (\\d) )?(out|err) (.+)").matcher(own);
            assertThat(parts.matches()).as("the syntax of %s", expectation).isTrue();
            exit = parts.group(1) == null ? exit : Integer.parseInt(parts.group(1));
            String output = parts.group(2).equals("out") ? run.out() : run.err();
            Matcher match = Pattern.compile(substitute(parts.group(3)))
                    .matcher(output.strip().replaceAll("\\s+", " "));
            assertThat(match.find())
                    .withFailMessage("%s%nexpected: %s", description, own)
                    .isTrue();
            if (match.groupCount() > 0) {
                variables.put("match", match.group(1));
            }
        }
        assertThat(run.exit()).as("%s", description).isEqualTo(exit);
        assertThat(run.err()).as("%s", step).doesNotContain("This is a defect");
    }

    private List<String> expand(List<String> words) throws IOException {
        List<String> expanded = new ArrayList<>();
        for (String word : words) {
            String text = substitute(word.replace("~/", scratch + "/"));
            if (word.contains("*") || word.contains("[")) {
                Path glob = Path.of(text);
                ChangedConsortium.list(glob.getParent(), glob.getFileName().toString())
                        .forEach(file -> expanded.add(file.toString()));
            } else {
                expanded.add(text);
            }
        }
        return expanded;
    }

    private String substitute(String text) {
        return Pattern.compile("\\$([a-z]+)").matcher(text).replaceAll(name -> {
            assertThat(variables).containsKey(name.group(1));
            return Matcher.quoteReplacement(variables.get(name.group(1)).toString());
        });
    }

    private boolean isListening() {
        try (Socket socket = new Socket("127.0.0.1", port)) {
            return socket.isConnected();
        } catch (IOException e) {
            return false;
        }
    }

    private String post(String path, String body) throws Exception {
        HttpRequest request = TestToken.request(URI.create("http://127.0.0.1:" + port + path))
                .header("Content-Type", body.startsWith("{") ? "application/json" : "application/octet-stream")
                .POST(HttpRequest.BodyPublishers.ofString(body))
                .build();
        return HTTP.send(request, HttpResponse.BodyHandlers.ofString()).body();
    }

    private static void sign(Path key, Path payload) throws IOException {
        Files.write(
                Path.of(payload + ".sig"),
                new Ed25519()
                        .signer(KeyFiles.readPrivate(key))
                        .sign(Files.readAllBytes(payload))
                        .toByteArray());
    }

    private void openZookeeperSession() throws IOException {
        try (SocketChannel channel = SocketChannel.open(new InetSocketAddress("127.0.0.1", port))) {
            channel.write(new JuteWriter()
                    .i32(0)
                    .i64(0)
                    .i32(30_000)
                    .i64(0)
                    .buffer(Optional.of(Bytes.wrap(new byte[16])))
                    .frame());
            DataInputStream in = new DataInputStream(Channels.newInputStream(channel));
            // The frame's length, the protocol version and the timeout come first.
            in.skipNBytes(3 * Integer.BYTES);
            assertThat(in.readLong()).as("the session ID").isNotZero();
        }
    }

    @Override
    public void close() {
        if (server != null) {
            server.close();
            System.out.println(server.err());
            server = null;
        }
    }
}
