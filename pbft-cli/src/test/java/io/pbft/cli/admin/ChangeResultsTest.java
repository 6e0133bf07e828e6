package io.pbft.cli.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.support.CommandResult;
import io.pbft.client.admin.internal.Outcome;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.governance.Action;
import io.pbft.support.Exit;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks the text, the JSON and the exit codes of the administrative commands without a cluster. */
class ChangeResultsTest {
    private static final ChangeResults REAL = new ChangeResults(false);
    private static final ChangeResults DRY = new ChangeResults(true);
    private static final Outcome DONE = Outcome.of(true, 7);
    private static final Outcome CHECKED = Outcome.of(false, 0);
    private static final List<ReplicaInfo> FIVE = IntStream.range(0, 5)
            .mapToObj(id -> new ReplicaInfo(id, "127.0.0.1", 7000 + id, ClusterDirectory.placeholderKey()))
            .toList();

    static Stream<Arguments> results() {
        return Stream.of(
                Arguments.of(REAL.clientAdded(DONE.withClient(3)), "3", "{'id':3,'configuration':7,'changed':true}"),
                Arguments.of(REAL.clientAdded(Outcome.of(true).withClient(3)), "3", "{'id':3,'changed':true}"),
                Arguments.of(
                        DRY.clientRevoked(3, Outcome.of(false, 2)),
                        "client 3 would be revoked",
                        "{'id':3,'configuration':2,'changed':false}"),
                Arguments.of(
                        DRY.quota(new ClientQuota(3, 68, 68)),
                        "The change is possible. Nothing was changed.\n"
                                + "quota of client-3: 68 bytes, with 68 in use, so its writes that add data fail",
                        "{'client':3,'limitBytes':68,'usedBytes':68}"),
                Arguments.of(
                        REAL.member(4, "4", DONE.withReplicas(FIVE)), "4", "{'id':4,'configuration':7,'changed':true}"),
                Arguments.of(
                        DRY.member(4, "4", CHECKED.withReplicas(FIVE)),
                        "5 replicas, of which 1 may be faulty. The cluster needs a quorum of 4",
                        "{'id':4,'configuration':0,'changed':false}"),
                Arguments.of(
                        REAL.cancellation(Optional.of("add 4"), DONE),
                        "Cancelled: add 4",
                        "{'configuration':7,'changed':true}"),
                Arguments.of(
                        REAL.cancellation(Optional.empty(), CHECKED),
                        "No membership change is pending.",
                        "{'configuration':0,'changed':false}"),
                Arguments.of(
                        REAL.parameters(Path.of("cluster.json"), DONE),
                        "The new values are active and saved in cluster.json.",
                        "{'id':7,'configuration':7,'changed':true}"),
                Arguments.of(
                        DRY.recovery(new Action.SetRecovery(60, 120)),
                        "Proactive recovery would be enabled, with a period of 60 s.",
                        "{'dryRun':true,'periodSeconds':60,'keyLifetimeSeconds':120}"),
                Arguments.of(
                        REAL.version("bank", 1, 2),
                        "Version 2 of bank is active on all replicas and replaces version 1.",
                        "{'id':2,'before':1,'changed':true}"),
                Arguments.of(
                        DRY.timers(3, false, Outcome.of(false).withTimers(2)),
                        "Would cancel 2 timers of client 3.",
                        "{'client':3,'timers':2,'changed':false}"));
    }

    @ParameterizedTest
    @MethodSource("results")
    void resultIsPrintedAsTextOrJson(CommandResult result, String text, String json) {
        assertThat(print(result, false)).isEqualToNormalizingNewlines(text + "\n");
        assertThat(print(result, true)).isEqualToNormalizingNewlines(json.replace('\'', '"') + "\n");
    }

    @Test
    void onlyAMissingNamedTimerIsANegativeResult() {
        assertThat(REAL.timers(3, true, Outcome.of(false)).exitCode()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(REAL.timers(3, false, Outcome.of(false)).exitCode()).isEqualTo(Exit.OK);
    }

    private static String print(CommandResult result, boolean json) {
        StringWriter out = new StringWriter();
        assertThat(result.print(new PrintWriter(out), json)).isEqualTo(Exit.OK);
        return out.toString();
    }
}
