package io.pbft.cli.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Replicas;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.client.admin.internal.Reconfiguration;
import io.pbft.crypto.PublicKey;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.io.Writer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code pbft key rotate admin-0 --public-key}, signed by the retiring key, while a membership change is pending. */
@Timeout(120)
class AdministratorHandoverTest {
    @AutoClose
    private static final Replicas REPLICAS = new Replicas();

    @TempDir
    private static Path temp;

    private static ClusterDirectory folder;
    private static int sparePort;

    @BeforeAll
    static void startCluster() {
        List<Integer> ports = FreePorts.reserveOn("127.0.0.1", 5);
        sparePort = ports.get(4);
        folder = new ClusterDirectory(temp.resolve("cluster"));
        folder.create(new ClusterDirectory.Layout("127.0.0.1", ports.subList(0, 4), 1));
        REPLICAS.startFour(folder.path(), KvStateMachine::new);
        // Adding a fifth replica requires all four members to be available.
        REPLICAS.awaitConnected();
    }

    @BeforeEach
    void addPendingChange() {
        run("member", "cancel");
        run("member", "add", "--host", "127.0.0.1", "--port", sparePort);
    }

    @Test
    @Tag("slow")
    void handoverCancelsThePlanAndAsksTheNewHolderToCheck() {
        String key = run("key", "generate").out().strip();

        CommandRun rotation = run("key", "rotate", "admin-0", "--public-key", key);

        assertThat(rotation.err())
                .contains(
                        "Cancelled the pending membership change",
                        "The holder of the new key must check 'pbft config'");
        run("key", "install");
        assertThat(isPending()).isFalse();
    }

    @Test
    @Tag("slow")
    void handoverFailsIfTheCancellationFailed() {
        PrintWriter err = new PrintWriter(Writer.nullWriter());
        PendingPlanReview review = new PendingPlanReview(folder, Optional.empty(), err);
        PublicKey retiring = folder.readNewestConfig().administrators().keys().get(0);
        try (AdminSession session = AdminOptions.connect(folder, List.of())) {
            Reconfiguration change = session.reconfiguration(err);
            // A competing change starts a new era after the review has read the plan, so the cancellation is outdated.
            run("params", "set", "sessionWindow=8192");
            review.beforeRotation(change, session.readRegistry(), retiring, false);
        }

        assertThat(isPending()).isTrue();
        assertThatThrownBy(review::afterRemoteRotation)
                .hasMessageContainingAll(
                        "may still take effect",
                        "conflicts with a concurrent change",
                        "The holder of the new key must check 'pbft config'")
                .isInstanceOfSatisfying(
                        CliException.class, e -> assertThat(e.exitCode()).isEqualTo(Exit.NEGATIVE_RESULT));
    }

    private static boolean isPending() {
        return Json.parse(run("config", "--json").out()).has("pending");
    }

    private static CommandRun run(Object... words) {
        List<Object> all = new ArrayList<>(List.of(words));
        all.addAll(List.of("--dir", folder.path()));
        CommandRun run = CommandRun.of(all.toArray());
        assertThat(run.exit()).as(all + ": " + run.err()).isZero();
        return run;
    }
}
