package io.pbft.trials.etcd;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.benchmarks.programs.EtcdCluster;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/** Follows the manual's procedure for moving data from etcd, and checks which properties of the data survive it. */
final class MigrationTrial implements Trial {
    /** More than the 1,000 keys that {@code make-mirror} reads at a time. */
    private static final int KEYS = 1_100;

    private static final int KEYS_PER_TRANSACTION = 100;

    private final String etcdctl =
            EtcdCluster.installBinaries().resolve("etcdctl").toString();

    MigrationTrial() throws IOException, InterruptedException {}

    @Override
    public void run(Steps steps) throws Exception {
        try (EtcdCluster etcd = EtcdCluster.start(steps.file("etcd"), 1)) {
            String source = etcd.endpoints().get(0);
            writeRandomKeys(source);
            runEtcdctl(steps, source, "put", "rewritten", "old");
            runEtcdctl(steps, source, "put", "rewritten", "new");
            String lease = runEtcdctl(steps, source, "lease", "grant", "600").split(" ", -1)[1];
            runEtcdctl(steps, source, "put", "leased", "value", "--lease=" + lease);
            EmbeddedCluster.withFrontEnd(steps, destination -> migrate(steps, source, destination));
        }
    }

    /** Writes binary keys and values, including an empty value and a value of 1 MB. */
    private static void writeRandomKeys(String url) throws IOException {
        Random random = new Random(1);
        for (int first = 0; first < KEYS; first += KEYS_PER_TRANSACTION) {
            ObjectNode txn = Http.JSON.createObjectNode();
            ArrayNode puts = txn.putArray("success");
            for (int i = first; i < first + KEYS_PER_TRANSACTION; i++) {
                byte[] key = new byte[16];
                byte[] value = new byte[i == 1 ? 1_000_000 : i % 100];
                random.nextBytes(key);
                random.nextBytes(value);
                puts.addObject().putObject("request_put").put("key", key).put("value", value);
            }
            Http.post(url + "/v3/kv/txn", txn).required("header");
        }
    }

    private void migrate(Steps steps, String source, String destination) throws Exception {
        // The manual revokes leases first. This trial keeps one, to show why.
        Subprocess mirror = Subprocess.startLogged(
                List.of(etcdctl, "--endpoints=" + source, "make-mirror", destination), steps.file("mirror.log"));
        try {
            String count = countKeys(steps, source);
            steps.await("both servers have " + count, 2_000, () -> {
                mirror.checkAlive();
                return countKeys(steps, destination).equals(count);
            });
        } finally {
            mirror.kill();
        }
        steps.check(
                "all keys and values are equal",
                Files.mismatch(dump(steps, source, "etcd.txt"), dump(steps, destination, "pbft.txt")) < 0,
                "different files etcd.txt and pbft.txt");
        JsonNode leased = get(destination, "leased");
        steps.check("a leased key has become permanent", leased.has("value") && !leased.has("lease"), leased);
        JsonNode rewritten = get(destination, "rewritten");
        steps.check(
                "a key has lost its version and its revisions",
                rewritten.path("version").asLong() == 1
                        && !rewritten
                                .path("mod_revision")
                                .equals(get(source, "rewritten").path("mod_revision")),
                rewritten);
    }

    private String countKeys(Steps steps, String url) throws IOException, InterruptedException {
        return runEtcdctl(steps, url, "get", "", "--prefix", "--count-only", "--write-out=fields")
                .replaceAll("(?s).*\"Count\" : (\\d+).*", "$1 keys");
    }

    private Path dump(Steps steps, String url, String name) throws IOException, InterruptedException {
        return Files.writeString(steps.file(name), runEtcdctl(steps, url, "get", "", "--prefix", "--hex"));
    }

    private static JsonNode get(String url, String key) throws IOException {
        ObjectNode request = Http.JSON.createObjectNode().put("key", key.getBytes(StandardCharsets.UTF_8));
        return Http.post(url + "/v3/kv/range", request).at("/kvs/0");
    }

    private String runEtcdctl(Steps steps, String url, String... arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(etcdctl, "--endpoints=" + url));
        command.addAll(List.of(arguments));
        return steps.run(command.toArray(String[]::new));
    }
}
