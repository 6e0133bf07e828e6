package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.PbftProcess;
import io.pbft.support.text.Json;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Collects several changes in one proposal with {@code --append}. One approval is sufficient. */
@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class CollectedProposalsTest {
    @AutoClose
    private static FourFounders cluster;

    private static Consortium orgs;

    @BeforeAll
    static void found(@TempDir Path temp) throws Exception {
        cluster = new FourFounders(temp, "--threshold 1 --services etcd,zookeeper --accept-risks --parameter ledger=1");
        orgs = cluster.orgs;
        config();
    }

    private static JsonNode config() throws Exception {
        return Json.parse(orgs.run("acme", "config --json"));
    }

    private static String grant(String org, String prefix) {
        return "client grant " + org + " --service kv --quota 1GiB --prefix " + prefix;
    }

    private static String append(Path file, String command) throws Exception {
        return orgs.run("acme", command + " --append --propose", file);
    }

    private static String refuseToAppend(Path file, String command) throws Exception {
        byte[] before = Files.readAllBytes(file);
        String error = orgs.fail("acme", command + " --append --propose", file);
        assertThat(file).hasBinaryContent(before);
        return error;
    }

    @Test
    void twoVotesSetGrantsBudgetsTheLimitAndTheServices() throws Exception {
        Path settings = orgs.propose("acme", "limit 2GiB");
        append(settings, "service disable etcd");
        assertThat(append(settings, "service disable zookeeper")).doesNotContain("unknown here");
        Path grants = orgs.propose("acme", "ledger budget 1GiB");
        append(grants, "ledger budget 2GiB --org birch");
        for (String org : FourFounders.NAMES) {
            assertThat(append(grants, grant(org, org + "/"))).contains("the running cluster");
        }

        orgs.pass(grants, "acme");
        orgs.pass(settings, "acme");

        JsonNode config = config();
        assertThat(config.at("/settings/limitBytes").asLong()).isEqualTo(2L << 30);
        assertThat(config.at("/settings/disabledServices").toString()).contains("etcd", "zookeeper");
        assertThat(config.path("grants").findValuesAsText("organization")).isEqualTo(FourFounders.NAMES);
        assertThat(config.path("ledgerBudgets").findValuesAsText("bytesPerDay")).contains("1073741824", "2147483648");
    }

    @Test
    void appendedChangeReplacesOneWithTheSameSubjectAndVoidsTheApprovals() throws Exception {
        Path file = orgs.propose("acme", grant("cedar", "cedar/typo"));
        append(file, "ledger budget 3GiB");
        List<Path> approvals = orgs.approve("proposal", file, "acme");

        append(file, "ledger budget 4GiB");
        assertThat(orgs.attempt("acme", grant("cedar", "cedar/right") + " --append --propose", file)
                        .err())
                .contains("replaces the file's earlier change of the grant of cedar");

        assertThat(AwaitedProposal.read(file).actions()).hasSize(2);
        assertThat(orgs.run("acme", "proposal show", file)).contains("cedar/right", "4,294,967,296");
        assertThat(orgs.fail("acme", "proposal submit", file, approvals)).contains("approves something other");
    }

    @Test
    void appendNeitherRepeatsAnExecutedProposalNorRevivesAStaleOne() throws Exception {
        Path executed = orgs.propose("acme", "limit 5GiB");
        Path stale = orgs.propose("acme", "limit 6GiB");
        orgs.pass(executed, "acme");

        assertThat(refuseToAppend(executed, "service disable etcd")).contains("its status is executed");
        assertThat(refuseToAppend(stale, "service disable etcd")).contains("its status is stale");
    }

    @Test
    void refusedAppendLeavesTheFileUnchanged() throws Exception {
        Path limit = orgs.propose("acme", "limit 7GiB");
        Path budget = orgs.propose("acme", "ledger budget 7GiB");
        Path thread = orgs.mail("Please approve this.\n" + Files.readString(budget));

        assertThat(refuseToAppend(limit, "ledger budget 1GiB")).contains("Make separate proposals");
        assertThat(refuseToAppend(budget, "limit 1GiB")).contains("Make separate proposals");
        assertThat(refuseToAppend(thread, "ledger budget 1GiB")).contains("would overwrite its other text");
        assertThat(refuseToAppend(budget, "client grant delta --service etcd --quota 1GiB"))
                .contains("without a prefix");
        assertThat(orgs.fail("acme", "limit 1GiB --propose", limit)).contains("already exists", "--append");
        Path missing = orgs.newMail();
        assertThat(orgs.fail("acme", "limit 1GiB --append --propose", missing)).contains(missing.toString());
        assertThat(missing).doesNotExist();

        String before = Files.readString(limit);
        append(limit, "service disable etcd --dry-run");
        assertThat(limit).hasContent(before);
    }

    @Test
    void appendWithoutAProposalDoesNotChangeAnAdministeredCluster(@TempDir Path dir) {
        ClusterFixture.create(dir, 1);

        CommandRun run = CommandRun.of("limit", "--dir", dir, "1GiB", "--append");

        assertThat(run.exit()).isEqualTo(2);
        assertThat(run.err()).contains("--append applies only with --propose");
    }

    @Test
    void reviewNamesTheChangesThatMakeItStaleAndOmitsUnrelatedNotes() throws Exception {
        String settings = "any other change of the size limit or the disabled services";

        assertThat(orgs.run("birch", "proposal show", orgs.propose("acme", "limit 8GiB")))
                .contains("stale after", "charter, replicas or parameters", settings)
                .doesNotContain("not a majority");
        assertThat(orgs.run("birch", "proposal show", orgs.propose("acme", "ledger budget 8GiB")))
                .contains("stale after")
                .doesNotContain(settings, "Note:");
    }
}
