package io.pbft.trials.etcd;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.benchmarks.compare.Ports;
import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.benchmarks.programs.EtcdCluster;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The part of the differential trial that needs several servers. It compares metadata, health and a watch that requires
 * a leader: in a healthy cluster, with a frozen leader, across a restart, and without a quorum.
 */
final class OutageTrial implements Trial {
    private static final String KEY = "aw==";
    private static final List<String> HEALTH_ROUTES = List.of(
            "/health",
            "/health?exclude=NOSPACE&serializable=true",
            "/livez",
            "/readyz",
            "/readyz?exclude=linearizable_read",
            "/readyz/serializable_read");

    private interface Fault {
        void inject() throws Exception;
    }

    /**
     * The servers of one system.
     *
     * @param url the server that clients use. It is not the leader, and only {@code restart} stops it
     */
    private record Servers(List<String> urls, String url, Fault freezeLeader, Fault restart, Fault loseQuorum) {}

    @Override
    public void run(Steps steps) throws Exception {
        Map<String, Object> expected = observeEtcd(steps);
        Map<String, Object> actual = observePbft(steps);
        for (Map.Entry<String, Object> entry : expected.entrySet()) {
            Object found = actual.getOrDefault(entry.getKey(), "nothing");
            steps.check(
                    entry.getKey() + " is " + entry.getValue() + " in both",
                    entry.getValue().equals(found),
                    found);
        }
    }

    private static Map<String, Object> observeEtcd(Steps steps) throws Exception {
        try (EtcdCluster etcd = EtcdCluster.start(steps.file("etcd"), 3)) {
            List<String> urls = etcd.endpoints();
            int leader = urls.indexOf(leaders(urls).get(0));
            int used = (leader + 1) % 3;
            return observe(
                    steps,
                    new Servers(
                            urls,
                            urls.get(used),
                            () -> etcd.signal(leader, "STOP"),
                            () -> etcd.restart(used),
                            () -> etcd.kill((leader + 2) % 3)));
        }
    }

    private static Map<String, Object> observePbft(Steps steps) throws Exception {
        try (ProcessCluster cluster = new ProcessCluster(steps)) {
            List<String> addresses = Ports.reserveConsecutive(2).stream()
                    .map(port -> "127.0.0.1:" + port)
                    .toList();
            List<String> urls =
                    addresses.stream().map(address -> "http://" + address).toList();
            String members = "--members=" + String.join(",", urls);
            cluster.startReplicas(4, false);
            Subprocess used = cluster.startFrontEndAt(addresses.get(0), members);
            cluster.startFrontEndAt(addresses.get(1), members);
            steps.await("both are healthy", () -> urls.stream().allMatch(url -> Http.isOk(url + "/health")));
            String version =
                    Http.get(urls.get(0) + "/version").path("etcdserver").asText();
            steps.check(
                    "kubeadm accepts the version",
                    Runtime.Version.parse(version).compareTo(Runtime.Version.parse("3.5.24")) >= 0,
                    version);
            Fault restart = () -> {
                used.stop();
                used.close();
                cluster.startFrontEndAt(addresses.get(0), members);
            };
            Fault loseQuorum =
                    () -> List.of(2, 3).forEach(id -> cluster.replica(id).kill());
            return observe(
                    steps,
                    new Servers(urls, urls.get(0), () -> cluster.primary().signal("STOP"), restart, loseQuorum));
        }
    }

    private static Map<String, Object> observe(Steps steps, Servers servers) throws Exception {
        Map<String, Object> observed = new LinkedHashMap<>();
        observed.put("the number of leaders", leaders(servers.urls()).size());
        recordMetadata(servers, "with a quorum", observed);
        try (RequireLeaderWatch watch = new RequireLeaderWatch(servers.url(), KEY)) {
            watch.start();
            observed.put("a watch's delivery in a healthy cluster", deliversEvents(steps, servers, watch));
            servers.freezeLeader().inject();
            observed.put("a watch's delivery after the leader froze", deliversEvents(steps, servers, watch));
            servers.restart().inject();
            observed.put("a watch's delivery after its server restarted", deliversEvents(steps, servers, watch));
            servers.loseQuorum().inject();
            steps.await("the watch ends without a quorum", watch::hasEnded);
        }
        recordMetadata(servers, "without a quorum", observed);
        return observed;
    }

    private static boolean deliversEvents(Steps steps, Servers servers, RequireLeaderWatch watch) throws Exception {
        long[] revision = {0};
        steps.await("a put succeeds", () -> {
            JsonNode response = Http.post(servers.url() + "/v3/kv/put", "{\"key\":\"" + KEY + "\"}");
            revision[0] = response.at("/header/revision").asLong();
            return revision[0] > 0;
        });
        steps.await(
                "the watch delivers the put or ends",
                () -> watch.lastEventRevision() >= revision[0] || watch.hasEnded());
        return !watch.hasEnded();
    }

    private static void recordMetadata(Servers servers, String situation, Map<String, Object> observed)
            throws IOException {
        Map<String, Object> facts = new LinkedHashMap<>();
        JsonNode status = status(servers.url());
        JsonNode members = Http.post(servers.url() + "/v3/cluster/member/list", "{}");
        List<String> ids = members.findValuesAsText("ID");
        Set<String> urls = members.findValues("clientURLs").stream()
                .map(list -> list.path(0).asText())
                .collect(Collectors.toSet());
        facts.put("the cluster version", Http.get(servers.url() + "/version").path("etcdcluster"));
        facts.put("\"every server is a member\"", urls.equals(Set.copyOf(servers.urls())));
        facts.put(
                "\"the server's ID is listed\"",
                ids.contains(status.at("/header/member_id").asText()));
        facts.put(
                "\"the leader's ID is listed\"",
                ids.contains(status.path("leader").asText()));
        facts.put("the sign of dbSize", Long.signum(status.path("dbSize").asLong()));
        facts.put(
                "the sign of dbSizeInUse",
                Long.signum(status.path("dbSizeInUse").asLong()));
        facts.put("the list of errors", status.has("errors") ? status.get("errors") : "empty");
        facts.put("the body of /health", Http.get(servers.url() + "/health"));
        for (String route : HEALTH_ROUTES) {
            facts.put("the status of " + route, Http.status(servers.url() + route));
        }
        facts.forEach((name, value) -> observed.put(situation + ", " + name, value));
    }

    private static List<String> leaders(List<String> urls) throws IOException {
        List<String> leaders = new ArrayList<>();
        for (String url : urls) {
            JsonNode status = status(url);
            if (status.path("leader").equals(status.at("/header/member_id"))) {
                leaders.add(url);
            }
        }
        return leaders;
    }

    private static JsonNode status(String url) throws IOException {
        return Http.post(url + "/v3/maintenance/status", "{}");
    }
}
