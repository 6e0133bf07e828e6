package io.pbft.simulator.attack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.simulator.OptionError;
import io.pbft.simulator.world.Topology;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that one Byzantine replica and its clients delay only few requests of a correct client (rule: slow primary). */
class AttackTest {
    private static AttackRun run(String plan, Topology topology, int seconds) {
        AttackRun run = AttackRun.of(AttackPlan.parse(plan), topology, seconds);
        assertThat(run.halted()).as("%s", run).isFalse();
        if (run.plan().get(AttackPlan.Parameter.STATUS) > 0) {
            assertThat(run.falseStatuses()).as("false statuses in %s", run).isPositive();
        }
        return run;
    }

    @Test
    void primaryThatWaitsForTheBackupsServesEveryRequestWithinTheBound() {
        AttackRun run = run("hold=40,interval=10,relay=1,clients=1", Topology.LAN, 10);
        assertThat(run.highestView()).isZero();
        assertThat(run.percentile99Millis()).isGreaterThan(100);
        assertThat(run.maxMillis()).isLessThanOrEqualTo(run.boundMillis());
    }

    @ParameterizedTest
    @ValueSource(strings = {"hold=3800,clients=1,burst-interval=50,route=1", "hold=160,delayed=2,mute=1"})
    void primaryThatDelaysForLongerIsReplaced(String plan) {
        assertThat(run(plan, Topology.LAN, 10).highestView()).isEqualTo(1);
    }

    @Test
    @Tag("slow")
    void smallRequestsOfOtherClientsDoNotKeepASlowPrimaryInOffice() {
        AttackRun run = run("hold=200,clients=16,bytes=6000,burst-interval=60", Topology.LAN, 5);
        assertThat(run.boundMillis()).isEqualTo(250);
        assertThat(run.highestView()).isEqualTo(1);
    }

    /** The primary spends most of its budget on samples, and then stays within its deadlines. */
    @Test
    void primaryCannotPayForAToleranceBeyondTheBound() {
        AttackRun run = run("hold=35,opening=1500,interval=10", Topology.LAN, 8);
        assertThat(run.highestView()).isZero();
        assertThat(run.percentile99Millis()).isBetween(100L, run.boundMillis());
    }

    @Test
    void shortRunAllowsForTheBudgetAndOneViewChange() {
        AttackRun run = run("replica=0,hold=480,clients=1", Topology.LAN, 60);
        assertThat(run.latePercent()).isGreaterThan(1);
        assertThat(run.passed()).as("%s", run).isTrue();
    }

    @Test
    void falseStatusDoesNotMoveThePrimarysRole() {
        assertThat(run("replica=3,preferred=0,status=1", Topology.LAN, 30).highestView())
                .isZero();
    }

    @ParameterizedTest
    @ValueSource(strings = {"LAN", "WAN5"})
    void falseComplaintsAndColludingClientsDoNotReplaceACorrectPrimary(Topology topology) {
        String plan = "replica=1,status=3,mute=1,clients=4,burst=12,burst-interval=200,route=2";
        assertThat(run(plan, topology, 30).highestView()).isZero();
    }

    @ParameterizedTest
    @ValueSource(strings = {"route=3,rejected=1", "route=4"})
    @Tag("slow")
    void backlogOfAClientDoesNotReplaceACorrectPrimary(String backlog) {
        AttackRun run = run("replica=1,status=3,clients=2,burst=64," + backlog, Topology.WAN5, 10);
        assertThat(run.highestView()).isZero();
        assertThat(run.maxMillis())
                .as("the backlog delays the correct client")
                .isGreaterThan(run("replica=1,status=3", Topology.WAN5, 10).maxMillis());
    }

    @ParameterizedTest
    @CsvSource({"replica=0, true", "replica=1, false"})
    void attackFailsIfItReplacesACorrectPrimary(String plan, boolean passes) {
        assertThat(new AttackRun(AttackPlan.parse(plan), 250, 1, 1, 0, 1, 1, 0, false).passed())
                .isEqualTo(passes);
    }

    @Tag("long")
    @ParameterizedTest
    @CsvSource(
            delimiter = ' ',
            value = {
                "LAN replica=1,preferred=1,hold=3800,new-view=950,status=2,clients=1,burst-interval=1000",
                "LAN replica=0,hold=320,delayed=2,period=120,mute=1",
                "WAN5 hold=420",
                "WAN5 replica=1,preferred=0,hold=950,new-view=950,status=2,mute=1"
            })
    void boundHoldsForThirtyMinutes(Topology topology, String plan) {
        AttackRun run = run(plan, topology, 30 * 60);
        assertThat(run.passed()).as("%s", run).isTrue();
        assertThat(run.latePercent()).as("the attack has an effect").isPositive();
    }

    @Test
    @Tag("slow")
    void searchReturnsTheWorstOfItsTrials() {
        List<AttackRun> trials = new ArrayList<>();
        AttackPlan worst = AttackSearch.findWorst(12, 3, Topology.LAN, trials::add);
        AttackRun repeated = run(worst.toString(), Topology.LAN, 30);
        assertThat(trials)
                .hasSize(4)
                .noneMatch(trial -> trial.isWorseThan(repeated))
                .anyMatch(repeated::isWorseThan);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {"hold|one of the names", "speed=1|one of the names", "replica=4|from 0 to 3", "every=0|from 1 to"})
    void invalidPlanIsRejected(String plan, String message) {
        assertThatThrownBy(() -> AttackPlan.parse(plan))
                .isInstanceOf(OptionError.class)
                .hasMessageContaining(message);
    }

    /** The backups finish each expensive batch long before the primary (rule: execution grace). */
    @ParameterizedTest
    @CsvSource({
        "LAN, 10000, 190",
        "LAN, 2000, 190",
        "LAN, 4000, 20",
        "LAN, 30, 190",
        "WAN5, 15000, 100",
        "WAN5, 5000, 190"
    })
    void expensiveClientDoesNotReplaceASlowerPrimary(Topology topology, int cost, int slower) {
        String plan = "replica=1,status=3,clients=1,cost=" + cost + ",slower=" + slower + ",burst-interval=" + 4 * cost;
        AttackRun run = run(plan, topology, 45);
        assertThat(run.maxMillis()).isGreaterThan(cost);
        assertThat(run.highestView()).as("%s", run).isZero();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"hold=60000,cost=50,burst-interval=150", "replica=1,cost=2000,slower=400,burst-interval=60000"})
    void expensiveClientDoesNotProtectACensoringOrMuchSlowerPrimary(String plan) {
        AttackRun run = run("clients=1," + plan, Topology.LAN, 10);
        assertThat(run.highestView()).isEqualTo(1);
        assertThat(run.maxMillis()).isLessThan(10_000);
    }

    @ParameterizedTest
    @ValueSource(strings = {"stall=300", "stall=700", "stall=3500"})
    void repeatedJarChangesDoNotProtectAPrimaryThatWithholdsItsCheckpoint(String stall) {
        AttackRun run = run("jar-changes=100," + stall, Topology.LAN, 10);
        assertThat(run.maxMillis()).as("the attack has an effect").isGreaterThan(run.boundMillis());
        assertThat(run.highestView()).as("%s", run).isEqualTo(1);
    }

    /** With {@code mute=1}, each checkpoint needs the primary's vote. Otherwise, the backups continue without it. */
    @Tag("slow")
    @ParameterizedTest
    @CsvSource(
            delimiter = ' ',
            value = {
                "LAN jar-changes=20,disk=100,slower=190",
                "LAN jar-changes=20,disk=100,slower=190,mute=1",
                "LAN jar-changes=200,disk=900,slower=190",
                "LAN jar-changes=200,disk=900,slower=190,mute=1",
                "WAN5 jar-changes=50,mute=1"
            })
    void repeatedJarChangesDoNotReplaceACorrectPrimary(Topology topology, String plan) {
        AttackRun run = run("replica=1,status=3," + plan, topology, 30);
        assertThat(run.maxMillis()).as("writes wait for checkpoints").isGreaterThan(300);
        assertThat(run.highestView()).as("%s", run).isZero();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void singleJarChangeDoesNotReplaceAPrimaryWithAMuchSlowerDisk(int mute) {
        AttackRun run = run("replica=1,status=3,jar-changes=6000,disk=300,slower=1000,mute=" + mute, Topology.LAN, 10);
        assertThat(run.maxMillis()).isGreaterThan(3_000);
        assertThat(run.highestView()).as("%s", run).isZero();
    }

    /** The second change arrives after more than four request timeouts without any request. */
    @Test
    void jarChangeInAnIdleClusterDoesNotReplaceACorrectPrimary() {
        AttackRun run = run("replica=1,status=3,interval=10000,jar-changes=9000,disk=3000", Topology.LAN, 20);
        assertThat(run.maxMillis()).as("a write waits for the checkpoint").isGreaterThan(1_000);
        assertThat(run.highestView()).as("%s", run).isZero();
    }

    @Test
    void jarChangeDoesNotReplaceACorrectPrimaryIfAllDisksAreVerySlow() {
        AttackRun run = run("replica=1,status=3,jar-changes=1000,disk=6000", Topology.LAN, 5);
        assertThat(run.maxMillis()).as("a write waits for the checkpoint").isGreaterThan(5_000);
        assertThat(run.highestView()).as("%s", run).isZero();
    }

    @Test
    void searchUsesThePlansInTheTableOfExcuses() throws IOException {
        String spec = Files.readString(Path.of("../spec/timing.md"));
        assertThat(Pattern.compile("`([a-z=,0-9-]+)`(?=[^|\\n]*\\|\\n)")
                        .matcher(spec.substring(spec.indexOf("## Extended timers and excused delays")))
                        .results()
                        .map(match -> match.group(1)))
                .hasSameElementsAs(AttackPlan.EXCUSES);
        AttackPlan.EXCUSES.forEach(AttackPlan::parse);
    }

    @Test
    void onlyTheAdditionalPlansHaveAnExpensiveClient() {
        for (long seed = 0; seed < 100; seed++) {
            AttackPlan plan = AttackPlan.generate(seed);
            assertThat(List.of(plan, plan.mutate(seed))).allMatch(strict -> strict.costMillis(0) == 0);
            assertThat(AttackPlan.generateCostly(seed).toString()).contains("clients=", "cost=");
        }
    }
}
