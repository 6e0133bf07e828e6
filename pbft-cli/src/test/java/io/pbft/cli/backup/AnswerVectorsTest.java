package io.pbft.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.TestToken;
import io.pbft.cli.ledger.AnswerVectors;
import io.pbft.support.CliException;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Runs {@code pbft verify} on the vectors that it shares with the JavaScript package. {@code -Dvectors.rewrite} updates them. */
@Tag("slow")
@Timeout(120)
class AnswerVectorsTest {
    private static final Path PUBLISHED = Path.of("..", "integrations", "pbft-js", "test", "vectors.json");
    private static final String TEXT = AnswerVectors.generate();
    private static final ObjectNode ALL = Json.parse(TEXT);

    @TempDir
    private Path temp;

    private Path trust;
    private Path genesis;

    @BeforeEach
    void writeGenesis() throws IOException {
        trust = temp.resolve("trust.json");
        genesis = Files.writeString(
                temp.resolve("genesis.json"), AnswerVectors.genesis().toJson());
    }

    private static CommandRun verify(Object... words) {
        StringWriter out = new StringWriter();
        StringWriter err = new StringWriter();
        int exit = new CommandLine(new VerifyCommand(InstantSource.fixed(
                        Instant.ofEpochMilli(ALL.get("nowMillis").asLong()))))
                .setCaseInsensitiveEnumValuesAllowed(true)
                .setOut(new PrintWriter(out, true))
                .setErr(new PrintWriter(err, true))
                .setExecutionExceptionHandler((failure, command, _) -> {
                    assertThat(failure).isInstanceOf(CliException.class);
                    command.getErr().println(failure.getMessage());
                    return 2;
                })
                .execute(Stream.of(words).map(Object::toString).toArray(String[]::new));
        return new CommandRun(exit, out.toString(), err.toString());
    }

    private static JsonNode vector(String name) {
        return ALL.get("vectors")
                .valueStream()
                .filter(each -> each.get("name").asText().equals(name))
                .findFirst()
                .orElseThrow();
    }

    private static ObjectNode answer(String name) {
        return vector(name).get("answer").deepCopy();
    }

    private static JsonNode trustFile(String name) {
        return ALL.get("trusts").get(name);
    }

    private JsonNode storedTrust() throws IOException {
        return Json.parse(Files.readString(trust));
    }

    private Path save(Object content) throws IOException {
        return Files.writeString(temp.resolve("answer.json"), content.toString());
    }

    /** Verifies an answer to the usual question of the vectors. */
    private CommandRun ask(Object answer, Object... options) throws IOException {
        return askAboutCommand(
                answer, Stream.concat(Stream.of("--query"), Stream.of(options)).toArray());
    }

    private CommandRun askAboutCommand(Object answer, Object... options) throws IOException {
        Path request = Files.writeString(
                temp.resolve("request"),
                vector("receipt-correct").get("request").asText());
        return verify(
                Stream.concat(Stream.of("--service=bank", "--request-file", request, save(answer)), Stream.of(options))
                        .toArray());
    }

    private Path page(String vector, int toEra) throws IOException {
        return save(Json.object()
                .put("fromEra", 0)
                .put("toEra", toEra)
                .set("eras", answer(vector).get("eras")));
    }

    private static void assertExit(CommandRun run, int exit, String text) {
        assertThat(run.out() + run.err()).contains(text);
        assertThat(run.exit()).as(run.out() + run.err()).isEqualTo(exit);
    }

    @Test
    void publishedVectorsAreCurrent() throws IOException {
        if (System.getProperty("vectors.rewrite") != null) {
            Files.writeString(PUBLISHED, TEXT);
        }
        assertThat(Files.readString(PUBLISHED).equals(TEXT))
                .as(PUBLISHED + " is current. Otherwise, run this test with -Dvectors.rewrite")
                .isTrue();
    }

    @Test
    void commandJudgesEveryVector() throws IOException {
        SoftAssertions softly = new SoftAssertions();
        for (JsonNode vector : ALL.get("vectors")) {
            Files.writeString(trust, trustFile(vector.get("trust").asText()).toString());
            List<Object> words = new ArrayList<>(List.of(
                    "--json",
                    "--trust=" + trust,
                    "--service=" + vector.get("service").asText(),
                    "--request-file="
                            + Files.writeString(
                                    temp.resolve("request"),
                                    vector.get("request").asText()),
                    "--max-age=" + vector.get("maxAgeMillis").asLong() / 1_000 + "s",
                    save(vector.get("answer"))));
            Map.of("client", "--client-id=", "outcome", "--outcome=")
                    .forEach((field, option) ->
                            vector.optional(field).ifPresent(value -> words.add(option + value.asText())));
            if (vector.get("name").asText().startsWith("certificate")) {
                words.add("--query");
            }
            CommandRun run = verify(words.toArray());
            String name = vector.get("name") + ": " + run.out() + run.err();
            boolean valid = vector.get("valid").asBoolean();
            String field = valid ? "resultHex" : "reason";
            softly.assertThat(run.exit()).as(name).isEqualTo(valid ? 0 : 1);
            softly.assertThat(Json.parse(run.out()).path(field).asText())
                    .as(name)
                    .contains(vector.get(field).asText());
            softly.assertThat(storedTrust())
                    .as(name)
                    .isEqualTo(trustFile(vector.get("trustAfter").asText()));
        }
        softly.assertAll();
    }

    @Test
    void answerMustAgreeWithItsSignedBytes() throws IOException {
        for (String kind : List.of("receipt", "certificate")) {
            String hex = answer(kind + "-correct").toString();
            String result = "\"result\":{\"balance\":9007199254740993,\"rate\":1.10}";
            String plain = hex.replaceFirst("\"resultHex\":\"\\w+\"", result);
            String quoted = plain.replaceAll("(9007199254740993|1\\.10)", "\"$1\"");
            for (String same : List.of(
                    hex,
                    plain,
                    "\uFEFF\n " + plain.replace(",", " ,\n"),
                    quoted.replaceFirst("\\{", "{\"numbers\":\"string\",\"fromEra\":0,"))) {
                assertExit(ask(same, "--config", genesis), 0, "The " + kind + " is valid");
            }
            for (String changed : List.of(
                    quoted,
                    plain.replace("993", "992"),
                    plain.replace("1.10", "1.1"),
                    plain.replace(result + ",", ""),
                    plain.replace("executed", "failed"),
                    plain.replace("\"timeMillis\":1", "\"timeMillis\":2"),
                    plain.replaceFirst("\\{", "{\"error\":\"none\","),
                    hex.replaceFirst("\\{", "{\"result\":1,"))) {
                assertExit(ask(changed, "--config", genesis), 1, "does not match the signed bytes");
            }
            assertExit(ask(plain.replaceFirst("\\{", "{\"result\":1,"), "--config", genesis), 1, "repeats the field");
            assertExit(ask(plain + "{}", "--config", genesis), 1, "not valid JSON");
            assertExit(verify("--config", genesis, "--service=bank", save(plain)), 2, "Pass the request");
        }
        assertExit(ask("{\"outcome\":\"executed\",\"result\":1}", "--config", genesis), 1, "neither a receipt nor");
        assertExit(ask("{\"receipt\":[1]}", "--config", genesis), 1, "The answer is invalid");
    }

    @Test
    void answerOfASuspendedServiceMustSayRejected() throws IOException {
        for (boolean isCertificate : List.of(false, true)) {
            Object genuine = AnswerVectors.failure(isCertificate, "rejected", "SUSPENDED_BY_REPAIR");
            Object altered = AnswerVectors.failure(isCertificate, "failed", "SUSPENDED_BY_REPAIR");
            assertExit(ask(genuine, "--config", genesis), 1, "its outcome is FAILED");
            assertExit(ask(genuine, "--config", genesis, "--outcome=failed"), 0, "is valid");
            assertExit(ask(altered, "--config", genesis, "--outcome=failed"), 1, "field outcome does not match");
        }
    }

    /** A gateway can send the bytes of a command as a certified read, which a plain state machine may answer. */
    @Test
    void certificateProvesNoOutcomeOfACommand() throws IOException {
        Object refusal = AnswerVectors.failure(true, "failed", "NOT_A_QUERY");
        assertExit(askAboutCommand(refusal, "--config", genesis, "--outcome=failed"), 1, "only a receipt proves");
        assertExit(askAboutCommand(answer("certificate-correct"), "--config", genesis), 1, "add --query");
        assertExit(askAboutCommand(answer("receipt-correct"), "--config", genesis), 0, "is valid");
    }

    @Test
    void fileWithoutAQuestionNeedsOnlyValidSignatures() throws IOException {
        for (String kind : List.of("receipt", "certificate")) {
            Path file = Files.write(
                    temp.resolve(kind),
                    Base64.getDecoder()
                            .decode(answer(kind + "-failed").get(kind).asText()));
            assertExit(verify("--config", genesis, file), 0, "NO_ACCOUNT");
            assertExit(verify("--config", genesis, file, "--outcome=executed"), 1, "its outcome is FAILED");
        }
    }

    @Test
    void verifierAdvancesPageByPageAndNeverBack() throws IOException {
        Path first = page("certificate-first-page-only", 2);
        assertExit(verify("--trust", trust, first), 2, "add --config");
        assertExit(verify("--trust", trust, "--config", genesis, first), 0, "reached era 2");
        assertExit(verify("--trust", trust, page("certificate-no-transitions", 3)), 1, "from era 2 to era 3");
        assertExit(verify("--trust", trust, page("certificate-first-transition-missing", 3)), 0, "reached era 3");
        assertExit(verify("--trust", trust, "--config", genesis, page("certificate-first-page-only", 2)), 0, "era 3");
        assertThat(storedTrust()).isEqualTo(trustFile("era-3"));
        assertExit(ask(answer("certificate-no-transitions"), "--trust", trust), 0, "read in era 3");
        assertExit(ask(Files.readString(page("certificate-no-transitions", 0)), "--trust", trust), 1, "neither");
    }

    @Test
    void onlyOldReceiptsWithoutAMaximumAgeOutliveTheirEra() throws IOException {
        Files.writeString(trust, trustFile("era-3").toString());
        for (String name : List.of("-correct", "-earlier-era-with-its-transitions")) {
            ObjectNode receipt = answer("receipt" + name);
            assertExit(ask(receipt, "--config", genesis, "--trust", trust), 0, "is valid");
            assertExit(ask(receipt, "--config", genesis, "--max-age=1m"), 0, "is valid");
            assertExit(ask(receipt, "--config", genesis, "--trust", trust, "--max-age=1m"), 1, "era 3 has started");
            assertExit(ask(answer("certificate" + name), "--config", genesis), 0, "is valid");
            assertExit(
                    ask(answer("certificate" + name), "--config", genesis, "--trust", trust), 1, "era 3 has started");
        }
        assertExit(
                ask(answer("receipt-earlier-era-with-later-seq"), "--config", genesis, "--trust", trust),
                1,
                "era 3 has started");
    }

    @Test
    void unsuitableTrustFileIsRefusedAndKept() throws IOException {
        String correct = trustFile("era-0").toString();
        for (String content : List.of(
                Files.readString(genesis),
                "",
                "null",
                correct.substring(0, 100),
                correct.replace("\"number\":0", "\"number\":-1"),
                correct.replace("\"id\":1", "\"id\":0"),
                correct.replace("[", "[null,"))) {
            Files.writeString(trust, content);
            assertExit(
                    ask(answer("receipt-three-transitions"), "--config", genesis, "--trust", trust),
                    2,
                    "not a trust file");
            assertThat(Files.readString(trust)).isEqualTo(content);
        }
        Files.writeString(trust, trustFile("charter-0").toString());
        assertExit(
                ask(answer("receipt-three-transitions"), "--config", genesis, "--trust", trust),
                2,
                "different cluster");
        assertThat(storedTrust()).isEqualTo(trustFile("charter-0"));
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void concurrentRunWaitsAndKeepsTheNewerEra() throws Exception {
        Files.writeString(trust, trustFile("era-0").toString());
        Process other;
        try (FileChannel lock =
                FileChannel.open(Path.of(trust + ".lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            lock.lock();
            other = new ProcessBuilder(TestToken.commandLine(
                            Stream.of("verify", "--trust", trust, page("receipt-first-page-only", 2))))
                    .start();
            String waiter = "(?s).*-> POSIX +ADVISORY +WRITE +" + other.pid() + " .*";
            Eventually.holds("the other run waits", () -> readLocks().matches(waiter));
            Files.writeString(trust, trustFile("era-3").toString());
        }
        assertThat(other.waitFor()).isZero();
        assertThat(storedTrust()).isEqualTo(trustFile("era-3"));
    }

    private static String readLocks() {
        try {
            return Files.readString(Path.of("/proc/locks"));
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }
}
