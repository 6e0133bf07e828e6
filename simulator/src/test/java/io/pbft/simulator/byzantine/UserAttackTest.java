package io.pbft.simulator.byzantine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.protocol.NodeId;
import io.pbft.simulator.Campaign;
import io.pbft.simulator.CampaignOptions;
import io.pbft.simulator.OptionError;
import io.pbft.simulator.OptionText;
import io.pbft.simulator.Runner;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import io.pbft.simulator.minimize.MinimizedRun;
import io.pbft.simulator.minimize.Minimizer;
import io.pbft.simulator.report.HtmlReport;
import io.pbft.simulator.summary.RequestedFault;
import io.pbft.simulator.summary.RunSummary;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
class UserAttackTest {
    /** The body of {@code onSend} is line 7, and the other members are line 9. */
    @SuppressWarnings("InlineFormatString") // The tests refer to its line numbers.
    private static final String TEMPLATE = """
            import io.pbft.crypto.*; import io.pbft.protocol.NodeId; import java.time.*; import java.util.*;
            import io.pbft.simulator.adversary.*; import io.pbft.simulator.adversary.Message.Type;

            public class Mine implements Attack {
                static void check(boolean condition) { if (!condition) throw new AssertionError(); }
                public void onSend(NodeId to, Message m, FaultyReplica r) {
                    %s
                }
                %s
            }
            """;

    private static final String FALSE_RESULTS =
            "r.send(to, m.type() == Type.REPLY ? m.withResult(Bytes.utf8(\"false\")) : m);";

    @TempDir
    Path dir;

    private Path attack(String onSend, String members) throws IOException {
        return Files.writeString(dir.resolve("Mine.java"), TEMPLATE.formatted(onSend, members));
    }

    private static SimResult run(String options, Object... behavioursOfReplicas) {
        List<String> words = new ArrayList<>(OptionText.words(options));
        for (int i = 0; i < behavioursOfReplicas.length; i++) {
            words.addAll(List.of("--byzantine", i + "=" + behavioursOfReplicas[i]));
        }
        return Runner.BUILT_IN.run(SimOptions.parse(words), true);
    }

    private static String summary(SimResult result) {
        return RunSummary.headline(result) + "\n" + String.join("\n", RunSummary.details(result));
    }

    @Test
    void attackThatChangesNothingIsInconclusive() throws IOException {
        Path file = attack("r.send(to, m);", "");
        assertThat(summary(run("", file))).startsWith("inconclusive").contains(file + " never acted");
    }

    @Test
    void messagesThatReachNoOtherNodeAreNotActions() throws IOException {
        Path file = attack(
                "r.send(to, m); r.send(NodeId.replica(Integer.parseInt(r.argument())), m); r.send(NodeId.client(9),"
                        + " m);",
                "public void onTick(FaultyReplica r) { r.send(NodeId.replica(4), r.create(Type.COMMIT, 0, 1)); }");
        assertThat(summary(run("--ops 6", file + ":0")))
                .startsWith("inconclusive")
                .contains("nodes that do not exist");
        assertThat(summary(run("--ops 6", file + ":1"))).startsWith("ok");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "2 | m.type() == Type.VIEW_CHANGE | a view change",
                "0 | m.type() == Type.NEW_VIEW | makes it the primary",
                "1 | r.view() > 0 | a view change",
                "1 | m.type() == Type.PRE_PREPARE | role of the primary",
                "0 | m.type() == Type.PREPARE | role of a backup",
                "1 | r.elapsed().toSeconds() > 1 | a later time",
            })
    void hintNamesARunInWhichTheAttackActs(int replica, String trigger, String hint) throws IOException {
        Path file = attack("if (!(" + trigger + ")) r.send(to, m);", "");
        RequestedFault idle = run("--byzantine " + OptionText.quote(replica + "=" + file))
                .runEvents()
                .faults()
                .get(0);
        assertThat(idle.reason()).contains(hint);
        assertThat(summary(run(idle.example()))).startsWith("ok").contains(file + " acted");
    }

    @Test
    void attackersThatRepeatEachOtherEndTheRun() throws IOException {
        Path file = attack(
                "r.send(to, m);",
                "public boolean onReceive(NodeId from, Message m, FaultyReplica r) {"
                        + " r.broadcast(m); r.broadcast(m); return true; }");
        SimOptions options =
                SimOptions.parse(List.of("--replicas", "7", "--byzantine", "1=" + file, "--byzantine", "2=" + file));
        assertThatThrownBy(() -> Runner.BUILT_IN.run(options, false))
                .hasMessageStartingWith(file + ":9: the attack sent more than")
                .hasMessageContaining("extra messages");
    }

    /** The messages of onTick cannot cause further calls of onTick, so they need no limit for the whole run. */
    @Test
    @Tag("slow")
    void floodFromOnTickGetsAVerdict() throws IOException {
        Path file = attack(
                "r.send(to, m);",
                "int sent; public void onTick(FaultyReplica r) { Message m = r.create(Type.COMMIT, 0, 1);"
                        + " for (int i = 0; i < 10_000 && sent++ < 1_100_000; i++) r.send(NodeId.replica(1), m); }");
        SimOptions options = SimOptions.parse(List.of("--ops", "30", "--think", "500", "--byzantine", "0=" + file));
        SimResult result = Runner.BUILT_IN.run(options, false);
        assertThat(summary(result)).startsWith("ok");
        assertThat(result.runEvents().faults().get(0).count().actions()).isEqualTo(1_100_000);
    }

    @Test
    void clientCannotRunAnAttack() {
        assertThatThrownBy(() -> run("--byzantine-client 0=Mine.java"))
                .isInstanceOf(OptionError.class)
                .hasMessageContainingAll("only a replica", "conflicting-requests", "bad-state-chunk");
    }

    @Test
    void attackHasTheSameEffectAsTheEquivalentBuiltInBehaviour() throws IOException {
        Path file = attack(
                "if (m.type() != Type.PRE_PREPARE) r.send(to, m);"
                        + " else if (r.argument().equals(\"late\")) r.send(to, m, Duration.ofMillis(20));",
                "public boolean onReceive(NodeId from, Message m, FaultyReplica r) {"
                        + " return !r.argument().equals(\"deaf\"); }");
        assertThat(run("", file).latenciesMicros()).isEqualTo(run("", "silent").latenciesMicros());
        assertThat(run("", file + ":late").latenciesMicros())
                .isEqualTo(run("", "delay=20").latenciesMicros());
        assertThat(run("", file + ":deaf").trace()).containsPattern("\"withhold\",\"at\":\"r0\"[^\n]*Mine");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "--administrators 1 --spread 1 --crypto real --ops 12"})
    void rebuildingAMessageFromItsFieldsGivesTheSameMessage(String options) throws IOException {
        Path file = attack("""
                Message c = m;
                if (m.sender().equals(r.id()) && m.type() != Type.OTHER && m.type() != Type.REPLY) {
                    c = r.create(m.type(), Math.max(0, m.view()), Math.max(0, m.seq()));
                    if (m.seq() >= 0) c = c.withDigest(m.digest());
                    boolean hasBatch = m.type() == Type.PRE_PREPARE && !m.contents().isEmpty();
                    if (hasBatch) c = c.withTimeMillis(m.timeMillis());
                    if (hasBatch || m.type().name().contains("VIEW")) c = c.withContents(m.contents());
                    if (m.type() == Type.PRE_PREPARE) { check(c.digest().equals(m.digest())); c = m; }
                    check(c.equals(m) && c.hashCode() == m.hashCode());
                    if (seen.add(m.type()) && seen.size() == 6) r.send(to, c);
                }
                r.send(to, c);
                """, "static Set<Type> seen = new TreeSet<>();");
        SimResult result = run(options + " --parameters checkpointInterval=2,window=8 --pause 0@40ms..2s", file, file);
        // The attack repeats a message once it has rebuilt all six types.
        assertThat(result.runEvents().faults())
                .filteredOn(fault -> fault.option().contains("Mine"))
                .anyMatch(fault -> fault.acted());
        assertThat(result.violations()).isEmpty();
    }

    @Test
    void hashCodeOfANodeIsTheSameInEveryJvm() {
        assertThat(NodeId.replica(3).hashCode()).isEqualTo(34);
        assertThat(NodeId.client(3).hashCode()).isEqualTo(65);
    }

    @Test
    void sendThroughADifferentReplicaNamesItsLine() throws IOException {
        Path file = attack("if (first == null) first = r; first.send(to, m);", "static FaultyReplica first;");
        assertThatThrownBy(() -> run("", file, file))
                .hasMessageStartingWith(file + ":7: the attack sent a message through replica-");
    }

    @Test
    void onlyFaultyReplicasHaveValidSignatures() throws IOException {
        Path file = attack(
                "r.send(to, m);",
                "public void onTick(FaultyReplica r) { if (r.id().index() == 0)"
                        + " r.broadcast(r.create(Type.VIEW_CHANGE, 1, 0)"
                        + ".withSender(NodeId.replica(Integer.parseInt(r.argument())))); }");
        assertThat(run("--ops 6", file + ":1", file).trace())
                .contains("\"lie\"")
                .doesNotContain("BAD_SIGNATURE");
        assertThat(run("--ops 6", file + ":2", file).trace()).contains("BAD_SIGNATURE");
    }

    @Test
    void failingRunIsMinimizedToACommandThatReproducesIt() throws IOException {
        Path file = Files.createDirectory(dir.resolve("Ann's attacks,v@2=x")).resolve("my attack.java");
        Files.move(attack("check(r.quorum().replicas() == 5); " + FALSE_RESULTS, ""), file);
        SimResult failed = run("--replicas 5 --ops 12", "delay=1," + file + "@0..9s,selective=1,2,3", file);
        assertThat(failed.verdict()).isEqualTo(SimResult.Verdict.SAFETY);
        assertThat(HtmlReport.render(failed)).contains("my_attack");

        MinimizedRun small = Minimizer.minimize(failed, 200, next -> Runner.BUILT_IN.run(next, false), step -> {});
        String command = small.options().toCommandLine();
        assertThat(command).doesNotContain("delay", "selective").contains("--only");
        assertThat(run(command).traceHash()).isEqualTo(small.result().traceHash());
    }

    @Test
    void staticFieldsAreSharedWithinARunButNotBetweenRuns() throws IOException {
        Path file = attack(
                "if (calls++ % 7 > 0) r.send(to, m); ids.add(r.id()); check(m.seq() < 3 || ids.size() == 2);",
                "static int calls; static Set<NodeId> ids = new TreeSet<>();");
        assertThat(run("--read-share 0", file, file).traceHash())
                .isEqualTo(
                        run("--read-share 0", file, dir.resolve("./Mine.java")).traceHash());
    }

    @ParameterizedTest
    @ValueSource(strings = {"UTF-8", "UTF-16LE"})
    void fileMayHaveAPackageAByteOrderMarkAndADifferentName(String charset) throws IOException {
        Path plain = attack(FALSE_RESULTS, "");
        String text = "\uFEFFpackage org.example;\r\n" + Files.readString(plain).replace("\n", "\r\n");
        Path file = Files.writeString(dir.resolve("Other.java"), text, Charset.forName(charset));
        assertThat(summary(run("--ops 6", file))).startsWith("ok").contains(file + " acted");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "new ArrayList<>().get(0); | | 7 | threw java.lang.IndexOutOfBounds",
                "onSend(to, m, r); | | 7 | ",
                "while (true) try { m.seq(); } catch (Exception e) {} | | 7 | did not return",
                "while (true) r.send(to, m); | | 7 | more than 10000 messages",
                "r.send(to, r.create(Type.COMMIT, 0, -1)); | | 7 | COMMIT cannot be encoded",
                "r.send(to, m, Duration.ofMillis(-1)); | | 7 | between zero and an hour",
                "r.create(Type.CHECKPOINT, 0, 8).withView(1); | | 7 | has no view",
                "if (System.nanoTime() > 0) r.send(to, m); | | 7 | reads the real time",
                "try { Thread.sleep(1); } catch (Exception e) {} | | 7 | send(to, message, delay)",
                "try { java.util.concurrent.TimeUnit.DAYS.sleep(0); } catch (Exception e) {} | | 7 | sleeps",
                "System.exit(0); | | 7 | exits the JVM",
                "java.util.stream.IntStream.of(0).forEach(Runtime.getRuntime()::halt); | | 7 | exits the JVM",
                "try { while (true) m.seq(); } catch (Throwable t) {} | | 7 | did not return",
                "new Thread(() -> {}).start(); | | 7 | uses threads",
                "new Fuse().start(); | static class Fuse extends Thread {} | 9 | uses threads",
                "java.util.concurrent.ForkJoinPool.commonPool().execute(() -> {}); | | 7 | uses threads",
                "java.util.stream.IntStream.range(0, 9).parallel().forEach(i -> {}); | | 7 | uses threads",
                "java.util.List.of(1, 2).parallelStream().forEach(i -> {}); | | 7 | uses threads",
                "java.util.stream.Stream.of(\"a\").map(Thread::new).forEach(Thread::start); | | 7 | uses threads",
                "new Random().nextInt(); | | 7 | uses its own randomness",
                "java.time.Clock.systemUTC().millis(); | | 7 | reads the real time",
                "long[] a = new long[Integer.MAX_VALUE]; | | 7 | OutOfMemoryError",
                "| static { System.exit(0); } | 9 | exits the JVM",
                "| int[] a = new int[-1]; | 9 | NegativeArraySize",
                "| static int i = 1 / \"\".length(); | 9 | / by zero",
            })
    void mistakeAtRunTimeNamesItsLine(String onSend, String members, int line, String problem) throws IOException {
        Path file = attack(onSend == null ? "" : onSend, members == null ? "" : members);
        assertThatThrownBy(() -> run("", file))
                .isInstanceOf(AttackException.class)
                .hasMessageStartingWith(file + ":" + line + ": the attack ")
                .hasMessageContaining(problem == null ? "StackOverflowError" : problem)
                .hasMessageContaining("Again with: ./pbft sim --seed 0 --byzantine");
    }

    @Test
    void hiddenRandomnessEndsACampaignWithoutBlamingTheSimulator() throws IOException {
        Path file = attack("r.send(to, m, Duration.ofNanos(new Object().hashCode() % 1_000_000_000));", "");
        CampaignOptions options = CampaignOptions.parse(List.of("--seeds", "1..50", "--byzantine", "0=" + file));
        assertThatThrownBy(() -> Campaign.run(options, new PrintStream(OutputStream.nullOutputStream())))
                .isInstanceOf(AttackException.class)
                .hasMessageStartingWith(file + ": the attack is not deterministic")
                .hasMessageContaining("Again with: ./pbft sim --seed ");
    }

    @Test
    void mistakeInTheFileIsAnInvalidOption() throws IOException {
        Path file = attack("r.sned(to, m);", "");
        assertInvalid(file, file + ":7: error: cannot find symbol");
        assertInvalid(attack("if (Leader.go) r.send(to, m);", ""), "compiled alone");
        assertInvalid(attack("", "Mine(int x) {}"), "needs a constructor without parameters");
        assertInvalid(Files.writeString(file, "class Mine {}"), "must contain one class that implements");
        assertInvalid(dir.resolve("Missing.java"), "there is no file");
        assertInvalid("Missing.class", "Pass its .java file");
    }

    private static void assertInvalid(Object file, String problem) {
        assertThatThrownBy(() -> run("", file)).isInstanceOf(OptionError.class).hasMessageContaining(problem);
    }
}
