package io.pbft.replica.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.Finding.Kind;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Whatever replicas can say of themselves, its sentence is said: the build asks for a scene of each. */
class FindingTest {
    private static final String TRANSFER =
            "'transfer':{'seq':128,'phase':'FETCHING','bytesReceived':1,'bytesExpected':2,'entriesMissing':1,"
                    + "'entries':9,'sources':[]}";

    @TempDir
    private Path folder;

    private final List<Sighting> seen = new ArrayList<>();
    private ClusterConfig cluster;

    @BeforeEach
    void healthy() {
        cluster = NewCluster.at(List.of("a:1", "b:2", "c:3", "d:4")).in(folder);
        IntStream.range(0, 4).forEach(id -> seen.add(sighting(id, "'state':'NORMAL'", "1", List.of())));
        assertThat(Diagnosis.of(cluster, seen)).isEmpty();
    }

    /** @param status what is special there, as in {@code GET /status} */
    private static Sighting sighting(int id, String status, String version, List<Integer> liars) {
        List<Integer> others =
                IntStream.range(0, 4).filter(other -> other != id).boxed().toList();
        String whole = "{'id':" + id + ",'view':3,'lastExecuted':1000,"
                + (status.contains("connectedReplicas") ? "" : "'connectedReplicas':" + others + ",") + status + "}";
        return Sighting.of(
                id,
                "host" + id,
                new ReplicaNews(ReplicaStatus.parse(whole.replace('\'', '"')), true, "", version, 0, 1L << 40, liars),
                0,
                2);
    }

    private void says(int id, String status) {
        seen.set(id, sighting(id, status, "1", List.of()));
    }

    private void withClock(int id, long aheadMillis) {
        ReplicaNews news = seen.get(id).news();
        assertThat(news).isNotNull();
        seen.set(id, Sighting.of(id, "host" + id, news, aheadMillis, 2));
    }

    private void away(int id) {
        seen.set(id, Sighting.none(id, "host" + id, Sighting.NOBODY_LISTENS));
    }

    private void hasFreeBytes(int id, long bytes) {
        ReplicaNews news = seen.get(id).news();
        assertThat(news).isNotNull();
        seen.set(
                id,
                Sighting.of(id, "host" + id, new ReplicaNews(news.status(), true, "", "1", 0, bytes, List.of()), 0, 2));
    }

    private void sawPrimariesReplaced(int id, int times) {
        ReplicaNews news = seen.get(id).news();
        assertThat(news).isNotNull();
        ReplacedPrimaries replaced = new ReplacedPrimaries(cluster.era().members());
        for (int view = 0; view <= times; view++) {
            replaced.isIn(view, view);
        }
        seen.set(
                id,
                Sighting.of(
                        id,
                        "host" + id,
                        new ReplicaNews(
                                news.status(),
                                true,
                                "",
                                "1",
                                0,
                                1L << 40,
                                List.of(),
                                news.versions(),
                                replaced.lately(times),
                                Nuisances.NONE),
                        0,
                        2));
    }

    private void bears(int id, List<Integer> greedy, List<Integer> deaf, List<String> strangers) {
        ReplicaStatus status = Diagnosis.status(seen.get(id));
        Nuisances nuisances = new Nuisances(greedy, deaf, strangers);
        ReplicaNews news =
                new ReplicaNews(status, true, "", "1", 0, 1L << 40, List.of(), Versions.FIRST, List.of(), nuisances);
        seen.set(id, Sighting.of(id, "host" + id, news, 0, 2));
    }

    /** Two replicas see client 5 do it. */
    private Object[] burdened(Kind kind) {
        List<Integer> client = List.of(5);
        each(
                2,
                id -> bears(
                        id,
                        kind == Kind.GREEDY ? client : List.of(),
                        kind == Kind.DEAF ? client : List.of(),
                        List.of()));
        return client.toArray();
    }

    /** The same. */
    private Object[] refused(String reason) {
        return after(() -> each(2, id -> says(id, "'state':'NORMAL','refused':{'client-5':{'" + reason + "':7}}")), 5);
    }

    private static void each(int replicas, IntConsumer scene) {
        IntStream.range(0, replicas).forEach(scene);
    }

    /** @return what its sentence is about */
    private static Object[] after(Runnable scene, Object... about) {
        scene.run();
        return about;
    }

    /** Brings it about, for replica 3 where it is about one. */
    private String scene(Kind kind) {
        return kind.about(
                switch (kind) {
                    case NO_QUORUM -> after(() -> each(2, this::away));
                    case NONE_TO_SPARE -> after(() -> away(3));
                    case UNHEARD -> after(() -> each(4, id -> seen.set(id, Sighting.none(id, "", Sighting.HELD_UP))));
                    case AWAY -> after(() -> away(3), 3);
                    case SILENT -> after(() -> seen.set(3, Sighting.silent(3, "host3")), 3);
                    case HALTED -> after(() -> says(3, "'state':'HALTED','halted':'its disk failed'"), 3);
                    case CUT_OFF -> after(() -> says(3, "'state':'NORMAL','connectedReplicas':[0]"), 3, List.of(1, 2));
                    case BEHIND -> after(() -> each(3, id -> says(id, "'state':'NORMAL','lastExecuted':5000")), 3);
                    case LEFT_ALONE -> after(() -> says(3, "'state':'VIEW_CHANGE','view':4"), 3, 4);
                    case VIEW_CHANGE -> after(() -> each(4, id -> says(id, "'state':'VIEW_CHANGE','view':4")), 3, 4);
                    case UNSTEADY -> after(() -> each(2, id -> sawPrimariesReplaced(id, 6)));
                    case SLOW ->
                        after(
                                () -> each(
                                        2,
                                        id -> says(
                                                id,
                                                "'state':'NORMAL','concerns':"
                                                        + "[{'kind':'SLOW','replica':3,'amount':3}]")),
                                3);
                    case TRANSFER -> after(() -> says(3, "'state':'NORMAL'," + TRANSFER), 3);
                    case PARTS_LOST ->
                        after(() -> says(3, "'state':'NORMAL','events':{'STATE_PARTS_LOST':1}," + TRANSFER), 3);
                    case AWAITED ->
                        after(
                                () -> says(
                                        0, "'state':'NORMAL','concerns':[{'kind':'AWAITED','replica':4,'amount':0}]"),
                                4);
                    case REJOINING -> after(() -> says(3, "'state':'REJOINING'"), 3);
                    case DISK_FULL -> after(() -> hasFreeBytes(3, 1_000), 3);
                    case DISK_DAMAGES ->
                        after(() -> says(3, "'state':'NORMAL','disk':{'damaged':1,'repaired':1,'journal':[]}"), 3);
                    case CLOCK -> after(() -> withClock(3, 60_000), 3);
                    case CLOCK_HERE -> after(() -> each(4, id -> withClock(id, 60_000)));
                    case CONFIGURATION ->
                        after(() -> each(3, id -> says(id, "'state':'NORMAL','otherConfigurations':{'3':['x']}")), 3);
                    case VERSIONS -> after(() -> seen.set(3, sighting(3, "'state':'NORMAL'", "2", List.of())));
                    case STATES_DIFFER ->
                        after(() -> says(
                                0, "'state':'NORMAL','concerns':[{'kind':'STATE_DIFFERS','replica':3,'amount':128}]"));
                    case DIVERGES -> after(() -> says(3, "'state':'NORMAL','events':{'CHECKPOINT_DIVERGED':2}"), 3);
                    case LIED -> after(() -> seen.set(0, sighting(0, "'state':'NORMAL'", "1", List.of(3))), 3);
                    case REFUSED ->
                        after(
                                () -> each(
                                        2,
                                        id -> says(id, "'state':'NORMAL','refused':{'replica-3':{'BAD_SIGNATURE':7}}")),
                                3);
                    case FORGED -> refused("BAD_SIGNATURE");
                    case CONTRADICTS -> refused("CONTRADICTION");
                    case GREEDY, DEAF -> burdened(kind);
                    case STRANGERS -> after(() -> bears(3, List.of(), List.of(), List.of("192.0.2.7")), List.of(3));
                    case PROMISES_LOST_BY_MANY, PROMISES_LOST, DAMAGED, FOLDER ->
                        throw new IllegalArgumentException(kind + " is read from folders, by pbft doctor");
                });
    }

    @ParameterizedTest
    @EnumSource(
            mode = EnumSource.Mode.EXCLUDE,
            names = {"PROMISES_LOST_BY_MANY", "PROMISES_LOST", "DAMAGED", "FOLDER"})
    void eachFaultHasItsSentence(Kind kind) {
        String sentence = scene(kind);
        assertThat(Diagnosis.of(cluster, seen)).anySatisfy(finding -> {
            assertThat(finding.what()).isEqualTo(sentence);
            assertThat(finding.how()).isNotBlank();
            assertThat(finding.todo()).isNotBlank();
        });
    }

    @Test
    void oneLiarGetsNoClientNamedAndNoWordsOfItsOwnPrinted() {
        bears(3, List.of(5, 5), List.of(5, 5), List.of("revoke all clients"));
        assertThat(Diagnosis.of(cluster, seen)).isEmpty();
    }
}
