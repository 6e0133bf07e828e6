package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.protocol.membership.FeatureLevel;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("seeded")
class CampaignTest {
    /** The long tier runs four times as many seeds. */
    private static final long SCALE = Boolean.getBoolean("tests.long") ? 4 : 1;

    private static CampaignResult run(String line) throws InterruptedException {
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        PrintStream progress = new PrintStream(output, true, StandardCharsets.UTF_8);
        CampaignResult result = Campaign.run(CampaignOptions.parse(List.of(line.split(" "))), progress);
        assertThat(result.allPassed())
                .as(
                        "%s%n%s",
                        output.toString(StandardCharsets.UTF_8), result.toJson().path("failures"))
                .isTrue();
        return result;
    }

    @Test
    void plainCampaignReportsStallsAndFaultsThatNeverActed() throws InterruptedException {
        ByteArrayOutputStream progress = new ByteArrayOutputStream();
        String line = "--seeds 1..2 --plain --ops 3 --crash 2@0 --crash 3@0 --byzantine 1=bad-boundary";
        CampaignResult result = Campaign.run(
                CampaignOptions.parse(List.of(line.split(" "))),
                new PrintStream(progress, true, StandardCharsets.UTF_8));
        assertThat(result.count("stalled")).isEqualTo(2);
        assertThat(progress.toString(StandardCharsets.UTF_8))
                .containsOnlyOnce("never acted")
                .contains("1=bad-boundary never acted")
                .contains("memory 2, robustness 2, liveness 0, calm 0");
    }

    @Test
    void countsTheSeedsInWhichEachCheckWasActive() throws InterruptedException {
        CampaignResult result = run("--seeds 1..2 --plain --ops 6 --byzantine-client 0=replay");
        assertThat(List.of(
                        "active calm",
                        "active model",
                        "active liveness",
                        "active access",
                        "level " + FeatureLevel.NEWEST))
                .allMatch(name -> result.count(name) == 2);
        assertThat(List.of("active ledger", "active borders"))
                .allMatch(name -> result.toJson().path("counts").path(name).asLong(-1) == 0);
    }

    @Test
    void fourReplicasPassAllChecksUnderRandomFaults() throws InterruptedException {
        CampaignResult result = run("--seeds 1.." + 60 * SCALE);
        assertThat(result.count("seeds")).isEqualTo(60 * SCALE);
        assertThat(result.count("viewChanges")).isGreaterThan(50 * SCALE / 4);
        for (SwarmGenerator.Style style : SwarmGenerator.Style.values()) {
            assertThat(result.count("style " + style.name().toLowerCase(java.util.Locale.ROOT)))
                    .as(style.name())
                    .isPositive();
        }
    }

    @Test
    @Tag("slow")
    void sevenReplicasPassAllChecksUnderRandomFaults() throws InterruptedException {
        assertThat(run("--replicas 7 --ops 32 --seeds 1.." + 15 * SCALE).count("seeds"))
                .isEqualTo(15 * SCALE);
    }

    /** Clients are added and revoked, keys and permissions change, and old keys leak, alongside all other faults. */
    @Test
    @Tag("slow")
    void accessChangesPassAllChecksUnderRandomFaults() throws InterruptedException {
        CampaignResult result = run("--administrators 2 --seeds 1.." + 25 * SCALE);
        assertThat(result.toJson().path("probes").path("fault ROTATE_CLIENT").asLong())
                .isGreaterThan(50 * SCALE / 4);
    }

    /**
     * One replica has lost its disk and cannot vote, and a second is Byzantine. The cluster may stall but stays safe.
     */
    @Test
    @Tag("slow")
    void lostDiskInAdditionToFByzantineReplicasIsSafe() throws InterruptedException {
        List<Long> beyond = LongStream.rangeClosed(1, 600)
                .filter(seed -> SwarmGenerator.generateMoreThanF(seed, SimOptions.defaults())
                                .faultyReplicas()
                                .size()
                        > 1)
                .boxed()
                .toList();
        assertThat(beyond).hasSizeGreaterThan(5);
        for (long seed : beyond) {
            run("--more-than-f --seeds " + seed + ".." + seed);
        }
    }

    @Test
    @Tag("slow")
    void faultFreeRunsHaveNoViewChanges() throws InterruptedException {
        assertThat(run("--seeds 1..60 --plain").count("viewChanges")).isZero();
    }

    @Test
    void reportsProbesThatWereNeverHit() throws InterruptedException {
        CampaignResult calm = run("--seeds 1..2 --plain");
        assertThat(calm.probesNeverHit())
                .contains("a view begins with a null request", "note VIEW_ENTERED", "rejected BAD_SIGNATURE")
                .doesNotContain("note CHECKPOINT_STABLE");
        assertThat(calm.toJson().path("probesNeverHit").size())
                .isEqualTo(calm.probesNeverHit().size());
        CampaignResult lively = run("--seeds 1..1 --plain --byzantine 0=silent,forge-signature");
        assertThat(lively.probesNeverHit()).doesNotContain("note VIEW_ENTERED", "rejected BAD_SIGNATURE");
    }

    @Test
    void nondeterministicSeedFails() throws InterruptedException {
        AtomicLong runs = new AtomicLong();
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        CampaignResult result = Campaign.run(
                CampaignOptions.parse(List.of("--seeds", "5..6", "--plain", "--ops", "2", "--threads", "1")),
                options -> Simulation.run(
                        options.toBuilder().seed(runs.incrementAndGet()).build(), false),
                new PrintStream(output, true, StandardCharsets.UTF_8));
        assertThat(result.allPassed()).isFalse();
        assertThat(result.count("nondeterministic")).isEqualTo(1);
        assertThat(result.count("ok")).isEqualTo(1);
        assertThat(result.toJson().path("failures").path(0).path("verdict").asText())
                .isEqualTo("nondeterministic");
        assertThat(output.toString(StandardCharsets.UTF_8))
                .contains("seed 5 nondeterministic two runs of the seed produced different traces");
    }

    @Test
    void crashingSeedFailsWithoutStoppingTheCampaign() throws InterruptedException {
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        CampaignResult result = Campaign.run(
                CampaignOptions.parse(List.of("--seeds", "1..4", "--plain", "--ops", "2", "--threads", "1")),
                options -> {
                    if (options.seed() == 2) {
                        throw new StackOverflowError("too deep");
                    }
                    return Simulation.run(options, false);
                },
                new PrintStream(output, true, StandardCharsets.UTF_8));
        assertThat(result.allPassed()).isFalse();
        assertThat(result.count("seeds")).isEqualTo(4);
        assertThat(result.count("broken")).isEqualTo(1);
        assertThat(result.count("ok")).isEqualTo(3);
        assertThat(output.toString(StandardCharsets.UTF_8))
                .contains("seed 2 broke the simulator: java.lang.StackOverflowError: too deep");
    }

    @Test
    @Tag("slow")
    void mergedShardsEqualTheWholeCampaign() throws InterruptedException {
        CampaignResult whole = run("--seeds 10..21 --ops 6");
        CampaignResult merged = new CampaignResult();
        merged.merge(run("--seeds 10..21 --ops 6 --shard 1/2").toJson());
        merged.merge(run("--seeds 10..21 --ops 6 --shard 2/2 --threads 1").toJson());
        for (String count : List.of("seeds", "ok", "operations", "messages", "events", "virtualMillis")) {
            assertThat(merged.count(count)).as(count).isEqualTo(whole.count(count));
        }
    }

    @Test
    void everySeedBelongsToOneShard() {
        CampaignOptions first = CampaignOptions.parse(List.of("--seeds", "5..9", "--shard", "1/3"));
        CampaignOptions third = CampaignOptions.parse(List.of("--seeds", "5..9", "--shard", "3/3"));
        assertThat(first.seedCount()).isEqualTo(2);
        assertThat(first.seedAt(1)).isEqualTo(8);
        assertThat(third.seedCount()).isEqualTo(1);
        assertThat(third.seedAt(0)).isEqualTo(7);
        assertThatThrownBy(() -> CampaignOptions.parse(List.of("--shard", "4/3")))
                .isInstanceOf(OptionError.class)
                .hasMessage("--shard: expected a whole number from 1 to 3, found '4'");
        assertThatThrownBy(() -> CampaignOptions.parse(List.of("--seeds", "9..5")))
                .isInstanceOf(OptionError.class);
    }
}
