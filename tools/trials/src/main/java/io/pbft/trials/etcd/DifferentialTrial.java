package io.pbft.trials.etcd;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.benchmarks.programs.EtcdCluster;
import io.pbft.trials.etcd.RandomRequests.Request;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Sends the same random requests to etcd and to pbft, and compares responses, errors and watch events. The rounds
 * alternate between the JSON gateway and gRPC.
 *
 * <p>The first half of a round compacts, and the second half has watchers. They do not overlap, because the outcome of a
 * compaction during a watch depends on timing.
 */
final class DifferentialTrial implements Trial {
    private static final int REQUESTS_PER_ROUND = 100;
    private static final int REQUESTS_PER_WATCHER = 8;
    private static final int DIFFERENCES_MAX = 10;
    private static final int PRINTED_CHARS_MAX = 1_500;

    private record Watcher(ObjectNode request, Stream<JsonNode> etcd, Stream<JsonNode> pbft) {}

    private final long seed;
    private final RandomRequests random;
    private final int rounds;
    private final Map<String, Integer> errorCounts = new TreeMap<>();
    private long revision = 1;
    private int requestCount;
    private int eventCount;
    private int differenceCount;

    DifferentialTrial(long seed, int rounds) {
        this.seed = seed;
        this.random = new RandomRequests(seed);
        this.rounds = rounds;
    }

    @Override
    public void run(Steps steps) throws Exception {
        try (EtcdCluster etcd = EtcdCluster.start(steps.file("etcd"), 1)) {
            String etcdUrl = etcd.endpoints().get(0);
            EmbeddedCluster.withFrontEnd(steps, pbftUrl -> {
                try (GrpcEtcdClient etcdGrpc = new GrpcEtcdClient(etcdUrl);
                        GrpcEtcdClient pbftGrpc = new GrpcEtcdClient(pbftUrl)) {
                    for (int round = 0; round < rounds; round++) {
                        if (round % 2 == 0) {
                            runRound(new EtcdClient.JsonGateway(etcdUrl), new EtcdClient.JsonGateway(pbftUrl));
                        } else {
                            runRound(etcdGrpc, pbftGrpc);
                        }
                        steps.report("round " + round + " ended at revision " + revision);
                    }
                }
            });
        }
        errorCounts.forEach((error, count) -> steps.report(count + " times: " + error));
        steps.check(
                "with seed " + seed + ", " + requestCount + " responses and " + eventCount + " events are equal",
                differenceCount == 0 && eventCount > 0,
                differenceCount + " differences");
    }

    private void runRound(EtcdClient etcd, EtcdClient pbft) throws IOException {
        List<Watcher> watchers = new ArrayList<>();
        for (int i = 0; i < REQUESTS_PER_ROUND; i++) {
            boolean watching = i >= REQUESTS_PER_ROUND / 2;
            if (watching && i % REQUESTS_PER_WATCHER == 0) {
                ObjectNode watch = Http.JSON.createObjectNode().set("create_request", random.watchCreateRequest());
                watchers.add(new Watcher(watch, etcd.watch(watch), pbft.watch(watch)));
            }
            sendAndCompare(random.next(!watching), etcd, pbft);
        }
        for (Request request : RandomRequests.touchAllKeys()) {
            sendAndCompare(request, etcd, pbft);
        }
        for (Watcher watcher : watchers) {
            long last = watcher.request().toString().contains("NODELETE") ? revision - 1 : revision;
            ArrayNode expected = collectWatchResponses(watcher.etcd(), last);
            eventCount += expected.findValues("kv").size();
            compareLists(watcher.request(), expected, collectWatchResponses(watcher.pbft(), last));
        }
    }

    private void sendAndCompare(Request request, EtcdClient etcd, EtcdClient pbft) throws IOException {
        JsonNode expected = normalize(request.method(), etcd.call(request.method(), request.body()));
        JsonNode actual = normalize(request.method(), pbft.call(request.method(), request.body()));
        requestCount++;
        if (expected.has("message")) {
            errorCounts.merge(expected.get("message").asText(), 1, Integer::sum);
        }
        revision = Math.max(revision, expected.at("/header/revision").asLong());
        random.setRevision(revision);
        compare(request.method() + " " + request.body(), expected, actual);
    }

    /** Returns the creation response, then each event up to revision {@code last} or else the cancellation. */
    private static ArrayNode collectWatchResponses(Stream<JsonNode> watch, long last) {
        ArrayNode transcript = Http.JSON.createArrayNode();
        try (watch) {
            for (Iterator<JsonNode> responses = watch.iterator(); responses.hasNext(); ) {
                ObjectNode response = (ObjectNode) normalize("watch", responses.next());
                if (!response.has("created")) {
                    // The header of a later response depends on how the server groups events.
                    response.remove("header");
                }
                if (!response.has("events")) {
                    transcript.add(response);
                }
                for (JsonNode event : response.path("events")) {
                    transcript.add(((ObjectNode) event)
                            .put("watch_id", response.path("watch_id").asLong()));
                }
                if (response.has("canceled")
                        || transcript
                                        .get(transcript.size() - 1)
                                        .at("/kv/mod_revision")
                                        .asLong()
                                >= last) {
                    break;
                }
            }
        }
        return transcript;
    }

    /** Removes the parts of a response that identify the server or depend on time or on the order of a hash map. */
    private static JsonNode normalize(String method, JsonNode response) {
        for (JsonNode header : response.findValues("header")) {
            ((ObjectNode) header).remove(List.of("cluster_id", "member_id", "raft_term"));
        }
        ObjectNode object = (ObjectNode) response;
        // Debian's build of etcd omits this copy of "message".
        object.remove("error");
        if (method.equals("lease/timetolive") && response.path("TTL").asLong() > 0) {
            object.put("TTL", "positive");
        }
        for (String unordered : List.of("keys", "leases")) {
            if (response.get(unordered) instanceof ArrayNode array) {
                List<JsonNode> elements = new ArrayList<>();
                array.forEach(elements::add);
                elements.sort(Comparator.comparing(JsonNode::toString));
                array.removeAll().addAll(elements);
            }
        }
        return response;
    }

    private void compareLists(ObjectNode request, ArrayNode expected, ArrayNode actual) throws IOException {
        int index = 0;
        while (index < expected.size() && expected.get(index).equals(actual.get(index))) {
            index++;
        }
        compare("message " + index + " of watch " + request, expected.path(index), actual.path(index));
    }

    private void compare(String request, JsonNode expected, JsonNode actual) throws IOException {
        if (!expected.equals(actual)) {
            System.out.println("Difference at request " + requestCount + ", revision " + revision + ": "
                    + shorten(request) + "\n  etcd: " + shorten(expected) + "\n  pbft: " + shorten(actual));
            if (++differenceCount == DIFFERENCES_MAX) {
                throw new IOException("stopped after " + differenceCount + " differences");
            }
        }
    }

    private static String shorten(Object value) {
        String text = value.toString()
                .replaceAll("([\\w+/]{16})[\\w+/]{64,}+", "$1...")
                .replaceAll(",\"\\w+\":false", "");
        return text.substring(0, Math.min(text.length(), PRINTED_CHARS_MAX));
    }
}
