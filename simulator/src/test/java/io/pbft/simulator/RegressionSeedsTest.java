package io.pbft.simulator;

import static io.pbft.simulator.SimAssertions.STATE_TRANSFER;
import static io.pbft.simulator.SimAssertions.VIEW_CHANGE;
import static io.pbft.simulator.SimAssertions.assertExercised;
import static io.pbft.simulator.SimAssertions.assertReached;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Regression tests. Each command line once exposed a bug, which its comment describes. */
class RegressionSeedsTest {
    /** Round trips exceeded the state transfer timeout, so every response arrived late and was discarded. */
    private static final String HIGH_LATENCY_TRANSFER = "--seed 5269 --clients 5 --think 282819us --read-share 0.34"
            + " --byzantine 3=lie-read --latency 50ms..399972us --drop-type commit=0.45 --drop-type decision=0.52"
            + " --gst 2817942us --parameters batchOperationsMax=10,checkpointInterval=4,fairnessTimeoutMillis=1320,"
            + "pipelineDepth=6,requestTimeoutMillis=330,statusIntervalMillis=60,viewChangeTimeoutMaxMillis=3000,"
            + "viewChangeTimeoutMillis=600,window=13";

    /** All sources of a state transfer were in their longest backoff when the network healed. */
    private static final String ALL_SOURCES_IN_BACKOFF = "--seed 1 --clients 2 --workload append --think 54742us"
            + " --read-share 0.26 --latency 200us..4787us --drop 0.52 --drop-type state_nodes=1 --gst 39315720us"
            + " --crash 2@0ms --restart 2@821141us --crash 3@804169us --crash 0@1185791us --restart 0@1235791us"
            + " --crash 1@1185791us --restart 1@1235791us --parameters batchOperationsMax=11,checkpointInterval=3,"
            + "fairnessTimeoutMillis=1480,pipelineDepth=5,requestTimeoutMillis=370,statusIntervalMillis=50,"
            + "viewChangeTimeoutMaxMillis=2400,viewChangeTimeoutMillis=320,window=9";

    /**
     * A replica prepared a batch beyond its old window while fetching the state for the new window, and crashed. It
     * restarted with the old window and lost its votes beyond it.
     */
    private static final String DIED_WHILE_FETCHING = "--seed 1348 --workload append --think 136049us --read-share 0"
            + " --byzantine 2=equivocate,bad-new-view --latency 200us..2705us"
            + " --partition 522117us..1059165us:{0}|{1,2,3} --partition 1137390us..1711610us:{1}|{0,2,3}"
            + " --partition 1596797us..2170670us:{2}|{0,1,3} --gst 2176797us --crash 0@880105us --restart 0@885944us"
            + " --crash 3@926214us --restart 3@965103us --crash 3@1504307us --restart 3@1592898us --crash 0@1959679us"
            + " --restart 0@1984263us --crash 1@1984231us --restart 1@2013966us --crash 2@1979525us"
            + " --restart 2@2036888us --crash 3@1979868us --restart 3@2005008us --crash 0@296662us"
            + " --restart 0@830458us --disk-latency 50us..28089us --parameters batchOperationsMax=9,"
            + "checkpointInterval=3,fairnessTimeoutMillis=1160,pipelineDepth=5,requestTimeoutMillis=290,"
            + "statusIntervalMillis=170,viewChangeTimeoutMaxMillis=1700,viewChangeTimeoutMillis=160,window=6";

    /**
     * A faulty primary proposed one batch at two sequence numbers. A replica that had prepared it at one of them
     * fetched it from its peers when a new view carried it over at the other.
     */
    private static final String ONE_BATCH_AT_TWO_NUMBERS =
            "--seed 3013 --clients 1 --workload counter --think 25182us --read-share 0 --byzantine"
                    + " 1=sequence-jump --latency 200us..2304us --drop-type prepare=0.69 --drop-type commit=0.68"
                    + " --partition 46907us..291741us:{3}|{0,1,2} --partition 291741us..936679us:{0}|{1,2,3} --gst"
                    + " 1208759us --disk-latency 50us..20ms --parameters"
                    + " batchOperationsMax=9,checkpointInterval=3,pipelineDepth=6,"
                    + "statusIntervalMillis=110,viewChangeTimeoutMaxMillis=3900,viewChangeTimeoutMillis=480,window=9";

    /** The simulated disk truncated the journal at a checkpoint before the checkpoint's proof was durable. */
    private static final String FORGOTTEN_TOO_EARLY =
            "--seed 4630 --clients 1 --workload counter --think 20269us --read-share 0.47 --latency"
                    + " 200us..7058us --reorder 0.04 --gst 487161us --crash 1@872484us --restart 1@1327904us --crash"
                    + " 0@515146us --restart 0@1063366us --crash 0@500105us --restart 0@1298962us --crash 1@356957us"
                    + " --restart 1@540659us --fail-disk 3@206104us..439104us --disk-latency 50us..20ms --parameters"
                    + " batchOperationsMax=4,checkpointInterval=9,fairnessTimeoutMillis=1000,"
                    + "pipelineDepth=2,requestTimeoutMillis=250,statusIntervalMillis=180,"
                    + "viewChangeTimeoutMaxMillis=1800,viewChangeTimeoutMillis=470,window=30";

    /**
     * Replicas did not report their clocks while awaiting the activation of administrators, so a replica with an
     * incorrect clock could not vote.
     */
    private static final String CLOCKS_UNTOLD =
            "--seed 40397 --clients 4 --administrators 3 --administrators-after 16 --workload counter "
                    + "--think 26691us --read-share 0.22 --latency 1ms..43328us --partition "
                    + "68348us..567877us:{1}|{0,2,3} --partition 533825us..1867405us:{2}|{0,1,3} --gst 1867405us "
                    + "--lose-disk 3@533825us --step-clock 0@198023us=3439s --step-client-clock 1@396125us=924ms "
                    + "--restart-client 1@396125us --step-client-clock 0@312340us=416ms --restart-client 0@312340us "
                    + "--add-client 2@440916us --add-client 3@223153us --change-rights 1@329502us --change-rights "
                    + "3@415120us --activate-version 2@419086us --change-parameters "
                    + "107129us=checkpointInterval=8,window=21 --change-parameters "
                    + "241957us=checkpointInterval=10,window=30 --parameters "
                    + "batchOperationsMax=4,checkpointInterval=13,fairnessTimeoutMillis=720,"
                    + "pipelineDepth=1,requestTimeoutMillis=180,statusIntervalMillis=80,"
                    + "viewChangeTimeoutMaxMillis=3300,viewChangeTimeoutMillis=340,window=36";

    /**
     * Only null requests could reach the activation of administrators. A faulty primary proposed none, and no replica
     * suspected it.
     */
    private static final String NOBODY_WAITED =
            "--seed 51150 --clients 4 --administrators 3 --administrators-after asked --workload counter "
                    + "--think 90315us --read-share 0.52 --byzantine "
                    + "0=own-keys,refuse,old-requests,view-change-spam,wrong-digest --latency 50ms..290275us --tail "
                    + "0.01 --drop 0.17 --drop-type reply=0.74 --duplicate 0.12 --reorder 0.26 --partition "
                    + "102991us..777224us:{0}|{1,2,3} --cut 907010us..952732us:0>3 --cut 227611us..843615us:2>1 --cut "
                    + "469434us..1045935us:0>1 --gst 1114984us --crash 1@1022600us --restart 1@1789892us --pause "
                    + "1@390138us..531138us --pause 2@938975us..1094975us --pause 3@606330us..1344330us --slow-disk "
                    + "2@820734us..909734us --slow-disk 2@972584us..1193584us --fail-disk 3@853513us..920513us --stop "
                    + "3@969738us --restart 3@1054785us --stop 2@1114074us --restart 2@1127583us --stop 1@1224154us "
                    + "--restart 1@1373004us --stop 0@1458133us --restart 0@1600550us --step-clock 1@790609us=1920s "
                    + "--step-clock 1@1250566us=-1920s --step-client-clock 2@231416us=-1823ms --restart-client "
                    + "2@231416us --crash 0@556374us --crash 1@556374us --crash 2@556374us --crash 3@556374us "
                    + "--configure 557374us=sessionWindow=40,sessionsPerClient=3 --restart 0@634579us "
                    + "--restart 1@722559us --restart 2@604240us --restart 3@634825us --rotate-administrator "
                    + "2@969854us --clock-skew 0=343 --clock-skew 2=240 --clock-drift 2090 --parameters "
                    + "batchOperationsMax=5,checkpointInterval=15,fairnessTimeoutMillis=1000,"
                    + "pipelineDepth=6,requestTimeoutMillis=250,statusIntervalMillis=160,"
                    + "viewChangeTimeoutMaxMillis=1600,viewChangeTimeoutMillis=270,window=53";

    /**
     * The null requests that lead to the activation of administrators did not count as progress, which caused view
     * changes.
     */
    private static final String NO_PROGRESS_TO_THE_BEGINNING =
            "--seed 51446 --clients 2 --administrators 3 --administrators-after asked --workload counter "
                    + "--think 754624us --read-share 0.35 --latency 14ms..31111us --gst 0ms --rotate-administrator "
                    + "0@321478us --rotate-administrator 1@641550us --rotate-client 0@573002us --rotate-client "
                    + "0@431884us --rotate-administrator 2@450284us --parameters "
                    + "batchOperationsMax=1,checkpointInterval=11,fairnessTimeoutMillis=1120,"
                    + "pipelineDepth=1,requestTimeoutMillis=280,statusIntervalMillis=110,"
                    + "viewChangeTimeoutMaxMillis=3600,viewChangeTimeoutMillis=410,window=29";

    /**
     * A replica stopped before it had sent its votes from two views. The model check replayed its journal by vote type
     * instead of by view.
     */
    private static final String VOTES_OF_TWO_VIEWS_UNHEARD = "--seed 7100651 --clients 1 --ops 22 --byzantine 0=twin"
            + " --gst 0ms --slow-disk 3@592484us..593862us --stop 3@1048863us --restart 3@1079946us --stop 0@640273us"
            + " --restart-client 0@551335us --disk-latency 50us..20ms --parameters requestTimeoutMillis=160,"
            + "statusIntervalMillis=170";

    @ParameterizedTest
    @ValueSource(strings = {HIGH_LATENCY_TRANSFER, DIED_WHILE_FETCHING})
    void stateTransferRegressionsPass(String line) {
        SimResult result = Simulation.run(recorded(line), true);
        assertThat(result.verdict()).as(result.violations().toString()).isEqualTo(SimResult.Verdict.OK);
        assertThat(result.trace()).contains("STATE_TRANSFER_STARTED", "STATE_TRANSFER_FINISHED");
    }

    /** Each probe is an event that the bug needed. A change of timing can remove it from a recorded run. */
    static Stream<Arguments> regressionsPassAllChecks() {
        return Stream.of(
                arguments(ONE_BATCH_AT_TWO_NUMBERS, "note BATCH_FETCHED"),
                arguments(FORGOTTEN_TOO_EARLY, "note CHECKPOINT_STABLE"),
                arguments(CLOCKS_UNTOLD, "note CLOCK_WRONG"),
                arguments(NOBODY_WAITED, "note ADMINISTRATORS_BEGAN"),
                arguments(NO_PROGRESS_TO_THE_BEGINNING, "note ADMINISTRATORS_BEGAN"),
                arguments(VOTES_OF_TWO_VIEWS_UNHEARD, VIEW_CHANGE));
    }

    @ParameterizedTest
    @MethodSource
    void regressionsPassAllChecks(String line, String probe) {
        assertReached(Simulation.run(recorded(line), false), probe);
    }

    /**
     * The stores lost the last stable checkpoint in a crash. A lagging replica could not fetch it, and the remaining
     * replicas were not a quorum.
     */
    private static final String CHECKPOINT_GONE =
            "--seed 1 --ops 600 --clients 4 --read-share 0 --crash 2@0 --restart 2@310"
                    + " --crash 3@300 --drop-type state_nodes=1 --gst 1500ms --crash 0@900 --restart 0@950"
                    + " --crash 1@900"
                    + " --restart 1@950";

    /**
     * Two replicas lacked a batch that a third had executed, so they never suspected the primary, which was waiting for
     * them.
     */
    private static final String LATE_FOR_EVER = "--seed 15 --ops 60 --latency 300us..3ms --drop-type prepare=0.4"
            + " --drop-type commit=0.5 --gst 700ms --crash 3@650ms --crash 1@690ms --restart 1@750ms"
            + " --parameters checkpointInterval=1,window=8";

    /** All clocks were half an hour ahead. After they were corrected, no replica accepted the primary's timestamps. */
    private static final String CLOCKS_SET_RIGHT = "--seed 1 --step-clock 0@0=1800s --step-clock 1@0=1800s"
            + " --step-clock 2@0=1800s --step-clock 3@0=1800s --step-clock 0@300=-1800s --step-clock 1@300=-1800s"
            + " --step-clock 2@300=-1800s --step-clock 3@300=-1800s";

    /** The results of replayed operations depended on the configuration at the time of the replay. */
    private static final String CHANGED_WHILE_DOWN = "--seed 1 --crash 0@200 --crash 1@200 --crash 2@200 --crash 3@200"
            + " --configure 250=sessionWindow=5 --restart 0@300 --restart 1@300 --restart 2@300 --restart 3@300";

    /** A client whose clock was ahead started every session in the future and was always rejected. */
    private static final String CLIENT_AHEAD = "--seed 1 --step-client-clock 1@0=10s";

    /**
     * All replica clocks were behind, so a request was reported as not executed because its session was in the future.
     * After the clocks were corrected, a faulty primary got the same request executed.
     */
    private static final String REFUSED_AND_RUN = "--seed 1 --clients 2 --workload append --think 30903us"
            + " --read-share 0.44 --byzantine 1=old-requests,mute,random@351ms..498ms --latency 1ms..58966us"
            + " --drop 0.05"
            + " --duplicate 0.19 --reorder 0.03 --gst 1049118us --step-clock 0@0ms=-2928s --step-clock 0@206052us=2928s"
            + " --step-clock 1@0ms=-2928s --step-clock 1@154848us=2928s --step-clock 2@0ms=-2928s"
            + " --step-clock 2@154607us=2928s --step-clock 3@0ms=-2928s --step-clock 3@160531us=2928s"
            + " --disk-latency 50us..20ms --parameters batchOperationsMax=4,checkpointInterval=5,"
            + "fairnessTimeoutMillis=1040,pipelineDepth=6,requestTimeoutMillis=260,statusIntervalMillis=180,"
            + "viewChangeTimeoutMaxMillis=3900,viewChangeTimeoutMillis=250,window=13";

    /**
     * Each replica rejected a session at a different time, and with message loss the client never collected enough
     * matching rejections.
     */
    private static final String REFUSED_AT_THREE_TIMES = "--seed 1 --clients 1 --workload append --think 545831us"
            + " --read-share 0.46 --byzantine 1=bad-checkpoint --latency 1ms..55429us --drop 0.59 --gst 36871109us"
            + " --crash 0@180859us --restart 0@697616us --restart-client 0@21162us --step-client-clock 0@91892us=10s"
            + " --restart-client 0@91892us --restart-client 0@223915us --parameters batchOperationsMax=10,"
            + "checkpointInterval=3,fairnessTimeoutMillis=840,pipelineDepth=7,requestTimeoutMillis=210,"
            + "statusIntervalMillis=200,viewChangeTimeoutMaxMillis=2600,viewChangeTimeoutMillis=200,window=8";

    /**
     * A primary abandoned its view while its NEW-VIEW waited for a slow disk, and reported the checkpoint from before
     * that view.
     */
    private static final String LEFT_BEFORE_IT_BEGAN = "--seed 3283 --clients 1 --workload append --think 10218us"
            + " --read-share 0.05 --latency 200us..2786us --gst 0ms --fail-disk 0@282479us..439479us"
            + " --slow-disk 1@364502us..644502us --fail-disk 1@125356us..413356us --disk-latency 50us..20ms"
            + " --parameters batchOperationsMax=4,fairnessTimeoutMillis=1480,pipelineDepth=7,requestTimeoutMillis=370,"
            + "statusIntervalMillis=160,viewChangeTimeoutMaxMillis=1500,viewChangeTimeoutMillis=560,window=19";

    /**
     * A client that was to be added later started twice, once on the announcement of a new era and again when it was
     * added.
     */
    private static final String BEGAN_TWICE = "--seed 1 --administrators 2 --replace-replica 3@100 --add-client 2@900"
            + " --parameters eventBytesMax=65536,window=16,checkpointInterval=4";

    /** An era transition proof reached a replica that had already moved on, and was treated as misbehaviour. */
    private static final String LATE_TRANSITION_PROOF = "--seed 145 --clients 4 --administrators 2 --workload"
            + " counter --think 42313us --read-share 0.04 --byzantine 0=beyond-border --latency 1ms..55078us"
            + " --drop-type state_nodes=0.8 --partition 34088us..423139us:{3}|{0,1,2} --gst 706951us"
            + " --change-parameters 170056us=checkpointInterval=4,window=14 --parameters checkpointInterval=3,"
            + "fairnessTimeoutMillis=920,pipelineDepth=1,requestTimeoutMillis=230,statusIntervalMillis=50,"
            + "viewChangeTimeoutMaxMillis=2000,viewChangeTimeoutMillis=480,window=10";

    @ParameterizedTest
    @ValueSource(strings = {BEGAN_TWICE, LATE_TRANSITION_PROOF})
    void eraTransitionRegressionsPass(String line) {
        SimResult result = Simulation.run(recorded(line), true);
        assertThat(result.verdict()).as(result.violations().toString()).isEqualTo(SimResult.Verdict.OK);
        assertThat(result.trace()).contains("\"e\":\"cross\"");
    }

    /**
     * A replica crashed with a state on disk that its core had skipped in favor of a later state. The model had no
     * record of it.
     */
    private static final String PASSED_OVER_AND_FOUND = "--seed 8 --clients 4 --think 39064us --read-share 0.44"
            + " --byzantine 1=lie-events,sequence-jump,equivocate --latency 1ms..47386us"
            + " --partition 162407us..746834us:{2}|{0,1,3} --partition 390647us..1141461us:{0}|{1,2,3}"
            + " --gst 1141461us --crash 2@1064463us --restart 2@1098246us --disk-latency 50us..33392us"
            + " --parameters batchOperationsMax=2,checkpointInterval=3,eventBytesMax=37154,fairnessTimeoutMillis=800,"
            + "pipelineDepth=3,requestTimeoutMillis=200,statusIntervalMillis=150,viewChangeTimeoutMaxMillis=2600,"
            + "viewChangeTimeoutMillis=490,window=9";

    /** A replica installed an intermediate state after its window had moved on. The model had no such step. */
    private static final String INSTALLED_ON_THE_WAY =
            "--seed 810 --clients 1 --workload bulk --think 25576us --read-share 0.32 --byzantine"
                    + " 1=flood-clients,twin --latency 50ms..332698us --drop 0.08 --reorder 0.07 --partition"
                    + " 139411us..359399us:{0,1,2}|{3} --partition 106797us..144545us:{0}|{1,2,3} --gst"
                    + " 468501us --crash 1@1167569us --restart 1@1300811us --crash 2@852451us --restart 2@875455us"
                    + " --crash 2@982543us --restart 2@1730664us --stop 3@281225us --restart 3@459563us --stop"
                    + " 2@471305us --restart 2@647409us --stop 1@706827us --restart 1@745153us --stop 0@773727us"
                    + " --restart 0@970539us --step-clock 0@1134054us=1854s --step-clock 0@1435637us=-1854s"
                    + " --step-clock 1@1134054us=1854s --step-clock 1@1454617us=-1854s --step-clock"
                    + " 2@1134054us=1854s --step-clock 2@1434891us=-1854s --step-clock 3@1134054us=1854s"
                    + " --step-clock 3@1418949us=-1854s --parameters batchOperationsMax=1,checkpointInterval=4,"
                    + "fairnessTimeoutMillis=1600,requestTimeoutMillis=400,statusIntervalMillis=140,"
                    + "viewChangeTimeoutMaxMillis=2000,viewChangeTimeoutMillis=170,window=13";

    static Stream<Arguments> regressionsCompleteAllOperations() {
        return Stream.of(
                arguments(ALL_SOURCES_IN_BACKOFF, STATE_TRANSFER),
                arguments(CHECKPOINT_GONE, STATE_TRANSFER),
                arguments(INSTALLED_ON_THE_WAY, STATE_TRANSFER),
                arguments(PASSED_OVER_AND_FOUND, STATE_TRANSFER),
                arguments(LATE_FOR_EVER, VIEW_CHANGE),
                arguments(CLOCKS_SET_RIGHT, "fault STEP_CLOCK"),
                arguments(CHANGED_WHILE_DOWN, "fault CONFIGURE"),
                arguments(CLIENT_AHEAD, "session ended: SESSION_IN_FUTURE"),
                arguments(REFUSED_AND_RUN, "session ended: SESSION_IN_FUTURE"),
                arguments(REFUSED_AT_THREE_TIMES, "session ended: SESSION_IN_FUTURE"),
                arguments(LEFT_BEFORE_IT_BEGAN, "note VIEW_CHANGE_TIMED_OUT"));
    }

    @ParameterizedTest
    @MethodSource
    void regressionsCompleteAllOperations(String line, String probe) {
        SimResult result = assertReached(Simulation.run(recorded(line), false), probe);
        assertThat(result.replyCount()).isEqualTo(result.options().operationCount());
        assertThat(result.tooManyFaulty()).isFalse();
    }

    /** Two faulty replicas stall the cluster for minutes, during which a learner keeps opening sessions. */
    @Test
    @Tag("long")
    void queueBoundCoversTheRequestsOfALearner() {
        SimOptions options = SimOptions.parse(List.of(("--seed 6274 --clients 5 --administrators 2 --workload "
                        + "append --think 15924us --read-share 0.11 --spread 1 --byzantine 3=false-outlines,own-keys,"
                        + "conflicting-view-change@212323us..3600000ms,silent@212323us..3600000ms --latency "
                        + "50ms..295871us --partition 143959us..219267us:{2}|{0,1,3} --partition "
                        + "212323us..1525709us:{1}|{0,2,3} --gst 1525709us --lose-disk 0@212323us --crash 0@326521us "
                        + "--restart 0@1126454us --crash 2@203567us --restart 2@957365us --crash 0@375669us --restart"
                        + " 0@874540us --crash 0@89182us --restart 0@696446us --add-client 3@9216us --add-client "
                        + "4@493328us --rotate-administrator 1@175969us --replace-replica 0@4979us "
                        + "--change-parameters 296289us=checkpointInterval=5,window=12 --parameters batchBytesMax=141"
                        + ",batchOperationsMax=9,fairnessTimeoutMillis=680,pipelineDepth=5,requestTimeoutMillis=170,s"
                        + "tatusIntervalMillis=70,viewChangeTimeoutMaxMillis=1900,viewChangeTimeoutMillis=380,window="
                        + "29 --feature-level 4")
                .split(" ")));
        assertThat(Simulation.run(options, false).violations()).isEmpty();
    }

    /** Replica 3 votes in many windows before its state transfer ends, and only then truncates its journal. */
    @Test
    void journalBoundCoversALongStateTransfer() {
        SimOptions options = recorded("--ops 200 --think 40 --crash 3@0 --restart 3@300 --drop-type state_nodes=1"
                + " --gst 3s --parameters checkpointInterval=4,window=8,pipelineDepth=1,statusIntervalMillis=50");
        assertExercised(Simulation.run(options, false), STATE_TRANSFER);
    }

    /**
     * These runs were recorded at feature level 3, and those without administrators with protocol version 1. A different
     * level or version changes their timing.
     */
    private static SimOptions recorded(String line) {
        String version = line.contains("--administrators") ? "" : "--administrators-after asked ";
        return SimOptions.parse(List.of(("--feature-level 3 " + version + line).split(" ")));
    }
}
