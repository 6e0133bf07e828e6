package io.pbft.checks;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code .ci/release} in a scratch repository with substitute stages. */
@EnabledOnOs(OS.LINUX)
class ReleaseScriptTest {
    private static final Path CI = Repository.open().root().resolve(".ci");

    @TempDir
    private Path checkout;

    /** Checks the exit code, and returns the standard output and the standard error together. */
    private String run(int exit, String script) throws IOException, InterruptedException {
        ProcessBuilder builder = new ProcessBuilder("bash", "-c", script).directory(checkout.toFile());
        builder.environment().keySet().removeIf(name -> name.startsWith("GIT_"));
        builder.environment().put("GIT_CONFIG_GLOBAL", "/dev/null");
        Process process = builder.redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isEqualTo(exit);
        return output;
    }

    private String commit(String file) throws IOException, InterruptedException {
        return run(
                        0,
                        "echo target >> " + file + " && git add . && git -c user.name=test -c user.email=test@localhost"
                                + " commit -qm test && git rev-parse --short=12 HEAD")
                .strip();
    }

    private String createRepository(String stages) throws IOException, InterruptedException {
        Path scripts = Files.createDirectory(checkout.resolve(".ci"));
        Files.copy(CI.resolve("release"), scripts.resolve("release"));
        Files.writeString(scripts.resolve("release-stages"), stages);
        run(0, "git init -q");
        return commit(".gitignore");
    }

    @Test
    void secondRunRepeatsOnlyTheStagesThatHaveNotPassed() throws Exception {
        createRepository("""
                stage first 1 '' 'echo once >> target/runs; echo noise; echo "3 checks${PBFT_NO_BUILD:-}."' 'checks'
                stage second 1 '' 'cat target/repaired; echo fine' fine
                stage third 1 '' 'test -e "$OUT/half" || { touch "$OUT/half"; kill $$; }; echo fine' fine
                """);
        run(130, "PBFT_NO_BUILD=1 .ci/release");
        assertThat(run(1, ".ci/release --report"))
                .contains("**first**: passed", "3 checks.", "**second**: failed", "(exit code 1)", "target/repaired")
                .contains("**third**: not run (interrupted", "1 passed, 1 failed, 0 skipped, 1 not run")
                .doesNotContain("noise");

        assertThat(run(0, "touch target/repaired; .ci/release")).contains("earlier failures: 1", "3 passed");
        assertThat(checkout.resolve("target/runs")).hasContent("once");
        run(0, ".ci/release --again first");
        assertThat(checkout.resolve("target/runs")).hasContent("once\nonce");
        assertThat(checkout.resolve("target/release/report.md")).content().contains("3 passed");
    }

    @Test
    void essentialGroupPassesOnlyIfAllItsStagesPass() throws Exception {
        createRepository("""
                essential='one two'
                stage one 1 '' 'echo fine' fine
                stage one-more 1 '' 'echo fine' fine
                stage two 1 '' 'cat target/repaired; echo fine' fine
                """);
        assertThat(run(1, ".ci/release essential")).contains("Of these 2, 1 passed.", "**one-more**: not run");
        assertThat(run(0, "touch target/repaired; .ci/release essential")).contains("Of these 2, 2 passed.");
        run(1, ".ci/release --report");
    }

    @Test
    void terminalCodesOfMavenDoNotHideAResultLine() throws Exception {
        createRepository("stage trial 1 '' 'printf \"\\033[0m\\033[0m\"; echo Seed 0' ^Seed");
        assertThat(run(0, ".ci/release")).contains("      Seed 0");
    }

    @Test
    void stageCannotPassBySkippingItsWork() throws Exception {
        createRepository("""
                stage silent 1 '' 'echo one' one two
                stage needy 1 /no/such/program 'echo fine' fine
                stage untidy 1 '' 'touch source; echo fine' fine
                stage last 1 '' 'echo fine' fine
                """);
        assertThat(run(2, ".ci/release")).contains("the working tree has changes");
        assertThat(run(1, ".ci/release --report"))
                .contains("(no line of the log matches 'two')", "**needy**: skipped (needs /no/such/program)")
                .contains("(the working tree changed during the stage)", "0 passed, 2 failed, 1 skipped, 1 not run");
    }

    @Test
    void reportNamesTheFailedTestOfAMavenStage() throws Exception {
        createRepository("""
                stage build 1 '' 'echo "[ERROR] Failures: "; echo "[ERROR]   StoreTest.reopens:92"; seq 30; false' fine
                """);
        assertThat(run(1, ".ci/release")).contains("StoreTest.reopens:92");
    }

    @Test
    void resultOfAnotherCommitIsShownButNotCounted() throws Exception {
        String first = createRepository("""
                stage trial-1 1 '' 'echo fine' fine
                stage trial-2 1 '' 'echo fine' fine
                """);
        assertThat(run(2, ".ci/release tri")).contains("there is no stage");
        run(0, ".ci/release trial");
        run(1, "touch figures.md; .ci/release --report");

        commit("figures.md");
        assertThat(run(1, ".ci/release --report"))
                .contains("**trial-1**: run on another commit, " + first, "only Markdown and images differ");
        commit("Source.java");
        assertThat(run(1, ".ci/release trial-2"))
                .contains("more than Markdown and images differs", "1 passed", "1 run on another commit");
    }
}
