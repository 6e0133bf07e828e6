package io.pbft.cli.released;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.admin.AdminOptions;
import io.pbft.cli.admin.AdminSession;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.client.admin.internal.ServiceActivation;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** Brings a running recorded cluster up to date with {@code pbft upgrade activate --latest}. */
public final class LatestRelease {
    private LatestRelease() {}

    /** Uses the administrator's key in {@code dir}, and returns the names of the changes. */
    public static List<String> activate(Path dir) {
        List<String> names = pendingChanges(dir);
        run("upgrade", "activate", "--latest", "--dir", dir);
        assertUpToDate(dir);
        return names;
    }

    /** Passes one proposal of the four founders in {@code root} per change, and returns the names of the changes. */
    static List<String> activateByProposals(Path root) throws IOException {
        List<String> names = pendingChanges(root.resolve("acme"));
        for (String name : names) {
            CommandRun submission = ReleasedEscrowsTest.decide(root, "upgrade", "activate", "--latest");
            assertThat(submission.exit()).as(name + ": " + submission.err()).isZero();
        }
        assertUpToDate(root.resolve("acme"));
        return names;
    }

    /** Also reads the level, because the list of changes would be empty if the command overlooked it. */
    private static void assertUpToDate(Path dir) {
        assertThat(pendingChanges(dir)).isEmpty();
        try (AdminSession session = AdminOptions.connect(new ClusterDirectory(dir), List.of())) {
            assertThat(new ServiceActivation(session, FeatureLevel.SERVICE).activeVersion())
                    .isEqualTo(FeatureLevel.NEWEST);
        }
    }

    private static List<String> pendingChanges(Path dir) {
        return Json.parse(run("upgrade", "activate", "--latest", "--dir", dir, "--dry-run", "--json"))
                .findValuesAsText("name");
    }

    /** Replays the ledger of a running replica from the genesis up to the present. */
    static void assertReplays(Path dir, int id, Path genesis, Object... options) {
        // A backup makes the replicas certify a new head.
        String backup = run("backup", dir.resolve("latest.backup"), "--dir", dir, "--id", id, "--json");
        long seq = Json.parse(backup).required("seq").asLong();
        Path ledger = dir.resolve("replica-" + id + "/ledger");
        Eventually.holds("the ledger reaches the new head", () -> {
            String audit = run("ledger", "verify", ledger, "--genesis", genesis, "--json");
            return Json.parse(audit).required("seq").asLong() >= seq;
        });
        Stream<Object> replay =
                Stream.of("ledger", "replay", ledger, "--genesis", genesis, "--work-dir", dir, "--json");
        String replayed = run(Stream.concat(replay, Stream.of(options)).toArray());
        assertThat(Json.parse(replayed).required("seq").asLong()).isGreaterThanOrEqualTo(seq);
    }
}
