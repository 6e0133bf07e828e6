package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.cli.CommandRun;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.driver.ActivationTrial;
import io.pbft.replica.driver.ActivationTrial.Call;
import io.pbft.replica.host.HostedJar;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.Services;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs a real jar with the replica's code for operations. */
@ParameterizedClass
@MethodSource("levelsWithLimits")
class WorkLimitsTest {
    private static final String EXCEEDED = "the service exceeded its limit of ";

    private static Path file;
    private static HostedJar first;
    private static HostedJar second;

    @Parameter
    private int level;

    static IntStream levelsWithLimits() {
        return IntStream.rangeClosed(Feature.WORK_LIMITS.release().generation(), FeatureLevel.NEWEST);
    }

    @BeforeAll
    static void writeJars(@TempDir Path temp) throws IOException {
        file = TestJars.withNestedClasses(temp, Runaway.class, 1);
        first = HostedJar.load(file);
        second = HostedJar.load(TestJars.withNestedClasses(temp, Runaway.class, 2));
    }

    private static ActivationTrial newReplica(int initialLevel) {
        return new ActivationTrial(
                ClusterIds.withGeneration(Digest.ZERO, initialLevel),
                List.of(),
                List.of(),
                new MemoryStateStore(new MemoryStateStore.Disk()),
                Services.of(new KvStateMachine())
                        .withJars(JarStore.of().add(first).add(second)));
    }

    private static ActivationTrial activated(int initialLevel, Optional<WorkLimits> limits) {
        ActivationTrial replica = newReplica(initialLevel);
        assertThat(replica.activate(first.version(), limits).failure()).isEmpty();
        return replica;
    }

    private ActivationTrial withDefaults() {
        return activated(level, Optional.empty());
    }

    private static Bytes request(String text) {
        return Service.prefix("echo").concat(Bytes.utf8(text));
    }

    private static String text(Call call) {
        return call.result().content().toUtf8();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "loop",
                "recursion",
                "streamRecursion",
                "fibonacci",
                "stream",
                "swallow",
                "finally",
                "message",
                "array",
                "matrix",
                "cube",
                "links",
                "addAll",
                "clone",
                "reads",
                "scans",
                "concat",
                "append",
                "format",
                "json",
                "retry",
                "poll",
                "timers",
                "smallWrites",
                "largeWrites"
            })
    void bugCostsOneFailedOperation(String bug) {
        ActivationTrial replica = withDefaults();
        assertThat(text(replica.apply(request(bug))))
                .isEqualTo(EXCEEDED + "10000000 steps or 500 nested calls. Look for an endless loop or recursion, or do"
                        + " less in one operation");
        assertThat(text(replica.apply(request("keys")))).isEqualTo("[keys]");
    }

    @Test
    void queryAndMigrationHaveLimitsToo() {
        ActivationTrial replica = withDefaults();
        Call query = replica.query(request("loop"));
        assertThat(text(query)).startsWith(EXCEEDED);
        assertThat(query.failure().orElseThrow()).cause().hasMessageContaining("Runaway.sum(Runaway.java:");
        assertThat(replica.activate(second.version(), Optional.empty()).failure())
                .isEmpty();

        replica = withDefaults();
        replica.apply(request("loop in the migration"));
        assertThat(text(replica.activate(second.version(), Optional.empty())))
                .startsWith(EXCEEDED + "100000000 steps")
                .contains("--max-steps", level == 4 ? "withDeferredIndexBuilds" : "withConversion");
        assertThat(replica.activeJar("echo")).contains(first.version());
        assertThat(text(replica.query(request("keys")))).doesNotContain("migrated");
    }

    @Test
    void outcomeAtTheExactLimitDependsNeitherOnCachesNorOnTheNumberOfCallbacks() {
        long steps = withDefaults().apply(request("heavy 1")).usage().steps();
        System.out.println("The heavy operation has " + steps + " steps on Java " + Runtime.version());
        for (String cold : List.of("heavy 1", "heavy 7")) {
            ActivationTrial enough = activated(level, Optional.of(new WorkLimits(steps, 500)));
            ActivationTrial lacksOne = activated(level, Optional.of(new WorkLimits(steps - 1, 500)));
            for (String operation : List.of(cold, "heavy 1", "heavy 7")) {
                assertThat(text(enough.apply(request(operation)))).isEqualTo("ok");
                assertThat(text(lacksOne.apply(request(operation)))).startsWith(EXCEEDED);
            }
        }
    }

    @Test
    void outcomeAtTheExactDepthDoesNotDependOnACache() {
        ActivationTrial warm = withDefaults();
        warm.query(request("deep"));
        int depth = warm.apply(request("deep")).usage().depth();
        ActivationTrial enough = activated(level, Optional.of(new WorkLimits(1_000_000, depth)));
        ActivationTrial lacksOne = activated(level, Optional.of(new WorkLimits(1_000_000, depth - 1)));
        for (int round = 0; round < 2; round++) {
            assertThat(text(enough.apply(request("deep")))).isEqualTo("ok");
            assertThat(text(lacksOne.apply(request("deep")))).startsWith(EXCEEDED);
        }
    }

    @Test
    void logLevelDoesNotDecideWhetherAnEndlessToStringFailsTheOperation() {
        ActivationTrial replica = withDefaults();
        assertThat(text(replica.apply(request("log disabled")))).isEqualTo("ok");
        assertThat(text(replica.apply(request("log enabled")))).isEqualTo("ok");
    }

    @Test
    void migrationWritesNoMoreThanASmallHeapHolds() {
        ActivationTrial replica = withDefaults();
        replica.apply(request("large migration"));
        assertThat(text(replica.activate(second.version(), Optional.empty())))
                .startsWith(EXCEEDED)
                .contains((level == 4 ? 80_000_000 : 40_000_000) + " written bytes");
        assertThat(replica.activeJar("echo")).contains(first.version());
    }

    @Test
    void endlessInitializerFailsItsFirstAndLaterUsesAlike() {
        ActivationTrial replica = withDefaults();
        assertThat(text(replica.apply(request("initializer"))))
                .contains("threw an Error")
                .isEqualTo(text(replica.apply(request("initializer"))));
        assertThat(text(replica.apply(request("loop")))).startsWith(EXCEEDED);
    }

    @Test
    void partsOfABundleShareOneLimit() {
        ActivationTrial replica = withDefaults();
        Bytes half = request("half");
        assertThat(replica.apply(Bundle.of(List.of(half, request("nothing")))).failure())
                .isEmpty();
        assertThat(text(replica.apply(Bundle.of(List.of(half, half))))).startsWith(EXCEEDED);
        assertThat(text(replica.query(Bundle.of(List.of(half, half))))).startsWith(EXCEEDED);
    }

    @Test
    void timerThatExceedsItsLimitFailsAlone() {
        ActivationTrial replica = withDefaults();
        Timer timer = new Timer.Set("t", Duration.ofMillis(1), Bytes.utf8("smallWrites"));
        assertThat(replica.apply(Service.prefix("echo").concat(Timer.SERVICE.encode(timer)))
                        .failure())
                .isEmpty();
        Call next = replica.apply(request("half"));
        assertThat(text(next)).isEqualTo("ok");
        assertThat(next.usage().steps()).isGreaterThan(WorkLimits.DEFAULT.steps());
        assertThat(text(replica.query(request("keys")))).startsWith("[half").doesNotContain("key0");
    }

    @Test
    void batchFiresNoFurtherTimerAfterOneExceedsItsLimit() {
        ActivationTrial replica = withDefaults();
        replica.apply(request("two looping timers"));
        assertThat(text(replica.apply(request("failed timers")))).isEqualTo("FAILED WAITING");
        assertThat(text(replica.apply(request("failed timers")))).isEqualTo("FAILED FAILED");
    }

    @Test
    void longScanReturnsEachKeyOnce() {
        ActivationTrial replica = withDefaults();
        List<String> keys =
                IntStream.range(100, 228).mapToObj(Integer::toString).toList();
        keys.forEach(key -> replica.apply(request(key)));
        assertThat(text(replica.query(request("keys")))).isEqualTo(keys.toString());
    }

    @Test
    void jarOfAnEarlierActivationHasNeitherLimitsNorNewApiEvenAtALaterLevel() {
        ActivationTrial replica = activated(3, Optional.empty());
        assertThat(replica.activate("pbft-features", 3, level).failure()).isEmpty();
        Bytes half = request("half");
        assertThat(replica.apply(Bundle.of(List.of(half, half, half))).failure())
                .isEmpty();
        List<String> uses = List.of("newMethod", "newReference", "newType", "testKit");
        String released = "java.lang.NoSuchMethodError: this API needs a jar that was activated at feature level 4";
        assertThat(uses.stream().map(use -> text(replica.apply(request(use)))))
                .containsExactly(released, released, "NoClassDefFoundError", "ClassNotFoundException");

        replica.activate(second.version(), Optional.empty());
        assertThat(uses.stream().map(use -> text(replica.apply(request(use))))).containsOnly("ok");
    }

    @Test
    void activationOfAJarWithNewApiNamesLimitsAndSoFailsBelowLevel4() {
        assertThat(first.firstUseOfNewApi()).isPresent();
        Optional<WorkLimits> limits = new WorkLimitOptions().forJar(first, Optional.empty());
        assertThat(text(newReplica(3).activate(first.version(), limits))).contains("need feature level 4");
    }

    @Test
    @Tag("slow")
    void simulatorReportsASampleThatExceedsALimit() {
        CommandRun run = CommandRun.of("sim", "--service", file, "--feature-level", level);
        assertThat(run.exit()).as(run.toString()).isEqualTo(1);
        assertThat(run.out()).contains("exceeded a limit: " + EXCEEDED);
    }
}
