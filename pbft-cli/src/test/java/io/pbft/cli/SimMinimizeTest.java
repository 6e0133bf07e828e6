package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.support.Exit;
import java.io.IOException;
import org.junit.jupiter.api.Test;

class SimMinimizeTest {
    private static final Object[] TWO_BYZANTINE = {
        "sim", "--seed", "3", "--byzantine", "0=lie-reply", "--byzantine", "1=lie-reply,reorder", "--minimize"
    };

    @Test
    void failingRunIsMinimizedAndReproducible() {
        CommandRun run = CommandRun.of(TWO_BYZANTINE);
        assertThat(run.exit()).as(run.err()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(run.err()).contains("runs: still");
        assertThat(run.out()).contains("The smallest run found that fails in the same way");
        String[] lines = run.out().strip().split("\n");
        String again = lines[lines.length - 1];
        assertThat(again).startsWith("Again with: ./pbft sim --seed 3").doesNotContain("--minimize");
        Object[] words =
                again.replace("Again with: ./pbft ", "").replace("'", "").split(" ");
        assertThat(CommandRun.of(words).exit()).isEqualTo(Exit.NEGATIVE_RESULT);
    }

    @Test
    void jsonIncludesTheMinimizedRun() throws IOException {
        Object[] words = new Object[TWO_BYZANTINE.length + 1];
        System.arraycopy(TWO_BYZANTINE, 0, words, 0, TWO_BYZANTINE.length);
        words[TWO_BYZANTINE.length] = "--json";
        JsonNode json = new ObjectMapper().readTree(CommandRun.of(words).out());
        assertThat(json.path("verdict").asText()).isEqualTo("safety");
        JsonNode smaller = json.path("minimized");
        assertThat(smaller.path("runs").asInt()).isPositive();
        assertThat(smaller.path("result").path("verdict").asText()).isEqualTo("safety");
        assertThat(smaller.path("result").path("operations").asInt())
                .isLessThan(json.path("operations").asInt());
    }

    @Test
    void passingRunIsNotMinimized() {
        CommandRun run = CommandRun.of("sim", "--seed", "1", "--ops", "3", "--minimize");
        assertThat(run.exit()).isEqualTo(Exit.OK);
        assertThat(run.out()).doesNotContain("smallest");
        assertThat(run.err()).contains("Note: --minimize had no effect");
    }

    @Test
    void ineffectiveOptionsWarnWithoutChangingTheExitCode() {
        CommandRun run = CommandRun.of("sim", "--ops", "3", "--byzantine", "0=selective=7,9", "--without", "abc");
        assertThat(run.exit()).isEqualTo(Exit.OK);
        assertThat(run.err()).contains("lists replica 7", "lists replica 9", "Note: --without abc had no effect");
    }
}
