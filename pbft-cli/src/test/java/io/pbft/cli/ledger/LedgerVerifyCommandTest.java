package io.pbft.cli.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.governance.Action;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LedgerVerifyCommandTest {
    @TempDir
    private Path temp;

    private Path copy;
    private Path genesis;
    private Path head;
    private ExampleLedger ledger;

    @BeforeEach
    void writeLedger() throws IOException {
        copy = temp.resolve("copy");
        head = temp.resolve("mine.head");
        ledger = new ExampleLedger(new DiskLedgerFiles(copy));
        ledger.directory.putGenesis(Bytes.utf8(ledger.genesis.toJson()));
        genesis = Files.writeString(temp.resolve("genesis.json"), ledger.genesis.toJson());
        ledger.put("a", "1").put("b", "2").checkpoint(10);
    }

    private CommandRun verify(Object... options) {
        List<Object> words = new ArrayList<>(List.of("ledger", "verify", copy, "--genesis", genesis));
        words.addAll(List.of(options));
        return CommandRun.of(words.toArray());
    }

    /** Checks that the audit fails without accusing the copy, and returns its text. */
    private String assertUnverifiable(String cause, Object... options) {
        List<Object> withJson = new ArrayList<>(List.of(options));
        withJson.add("--json");
        JsonNode report = Json.parse(verify(withJson.toArray()).out());
        assertThat(report.path("verdict").asText()).as("%s", report).isEqualTo("unverifiable");
        assertThat(report.required("valid").asBoolean()).isFalse();
        assertThat(report.path("problems").findValuesAsText("cause")).containsOnly(cause);
        CommandRun text = verify(options);
        assertThat(text.exit()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(text.out()).startsWith("Cannot check the copy");
        return text.out();
    }

    private void flipLastByte(String file) throws IOException {
        byte[] content = Files.readAllBytes(copy.resolve(file));
        content[content.length - 1] ^= 1;
        Files.write(copy.resolve(file), content);
    }

    private void markPruned(long entries) throws IOException {
        Files.write(
                copy.resolve("pruned"), ByteBuffer.allocate(8).putLong(entries).array());
    }

    @Test
    void usageErrorsDoNotQuoteASignedQuery() {
        String url = "http://127.0.0.1/ledger?sp=r&sig=hunter2";
        for (String misplaced : List.of(url, "--from=" + url)) {
            assertThat(verify(misplaced).err()).contains("/ledger?***").doesNotContain("hunter2");
        }
    }

    @Test
    void secondAuditChecksOnlyTheNewEntries() throws IOException {
        assertThat(verify("--resume", head).out())
                .contains("The ledger is valid", "Checked: entries 0 to 1.")
                .doesNotContain("Not checked", "starts after");
        ledger.addReplica(20, "administrator").put("c", "3").checkpoint(30);

        assertThat(verify("--resume", head).out())
                .contains("The checked part of the ledger is valid: 1 operation in 1 entry.", "Checked: entry 2.")
                .contains("Not checked: entries 0 to 1. The audit started at entry 2 because of the head in " + head);
        assertThat(head).hasBinaryContent(HeadFrames.encode(ledger.head).toByteArray());

        ledger.put("d", "4").renewKey(40).checkpoint(50);
        Files.delete(copy.resolve("eras/0/1"));
        JsonNode report = Json.parse(verify("--resume", head, "--json").out());
        assertThat(report.path("verdict").asText()).isEqualTo("valid");
        assertThat(report.path("checked")).hasToString("[{\"first\":3,\"last\":3}]");
        assertThat(report.path("unchecked")).hasToString("[{\"first\":0,\"last\":2}]");
        assertThat(verify("--resume", head).out()).contains("Checked: no entries.");
    }

    @Test
    void headOfSomeoneElseSkipsNothingAndAProofIsNeverOverwritten() throws IOException {
        assertThat(verify("--head", copy.resolve("head")).out()).contains("Checked: entries 0 to 1.");
        Files.write(head, ledger.proveKey("a").toByteArray());
        assertThat(verify("--resume", head).exit()).isEqualTo(Exit.USAGE);
    }

    @Test
    void prunedEntriesPassOnlyIfTheAuditorLeavesThemOut() throws IOException {
        ledger.put("c", "3").checkpoint(20);
        markPruned(2);

        assertThat(assertUnverifiable("pruned", "--resume", head))
                .contains("Checked: entry 2.", "Not checked: entries 0 to 1.");
        assertThat(head).doesNotExist();
        assertUnverifiable("pruned", "--from-entry", 1);
        assertUnverifiable("outdated", "--from-entry", 4);
        assertThat(verify("--from-entry", 2, "--resume", head).exit()).isZero();

        ledger.put("d", "4").checkpoint(30);
        markPruned(Long.MAX_VALUE);
        assertThat(assertUnverifiable("pruned", "--resume", head)).contains("Checked: no entries.");
    }

    @Test
    void laterAuditsRecallThatEntriesWereSkipped() throws IOException {
        verify("--from-entry", 1, "--resume", head);
        ledger.put("c", "3").checkpoint(20);
        assertThat(verify("--resume", head).err()).contains("an earlier audit used --from-entry 1");
        assertThat(verify("--resume", head, "--json").err()).contains("never checked");

        Files.delete(head);
        verify("--resume", head);
        verify("--from-entry", 2, "--resume", head);
        assertThat(verify("--resume", head).err()).doesNotContain("never checked");
    }

    @Test
    void headWhoseEraProofIsNotStoredYetIsNotAForgery() throws IOException {
        ledger.addReplica(20, "administrator").put("c", "3").checkpoint(30);
        Files.delete(copy.resolve("eras/0/1"));

        assertUnverifiable("missing");
    }

    @Test
    void changedBodyIsAForgeryEvenIfTheCopyHasOtherProblems() throws IOException {
        markPruned(1);
        flipLastByte("bodies/0/0");

        assertThat(verify().out()).startsWith("The copy is forged or corrupt:");
        assertThat(Json.parse(verify("--json").out()).path("verdict").asText()).isEqualTo("forged");
    }

    @Test
    void copyThatTookTheHeadLastIsNotAccused() throws IOException {
        byte[] bodies = Files.readAllBytes(copy.resolve("bodies/0/0"));
        ledger.put("c", "3").checkpoint(20);
        byte[] heads = Files.readAllBytes(copy.resolve("heads/0/0"));
        Files.write(copy.resolve("bodies/0/0"), bodies);
        Files.write(copy.resolve("heads/0/0"), Arrays.copyOf(heads, heads.length - 100));

        assertThat(assertUnverifiable("missing")).contains("copy the file \"head\" first", "Checked: entries 0 to 1.");
    }

    @Test
    void wrongGenesisIsNotAForgeryButAChangedHeadIs() throws IOException {
        Files.writeString(genesis, ExampleLedger.withCharter().genesis.toJson());
        assertThat(assertUnverifiable("wrong-genesis")).contains("the copy claims to belong to");

        ledger.addReplica(20, "administrator");
        Files.writeString(genesis, ledger.config.toJson());
        assertThat(assertUnverifiable("wrong-genesis")).contains("describes era 1");
        ledger.put("c", "3").checkpoint(30);
        assertThat(assertUnverifiable("wrong-genesis")).contains("describes era 1");

        Files.writeString(genesis, ledger.genesis.toJson());
        flipLastByte("head");
        assertThat(verify().out()).startsWith("The copy is forged");
        Files.delete(copy.resolve("genesis.json"));
        assertThat(verify().out()).startsWith("The copy is forged");
    }

    @Test
    void foreignOrNewerHeadIsNotAForgery() throws IOException {
        byte[] older = Files.readAllBytes(copy.resolve("head"));
        ledger.addReplica(20, "administrator").put("c", "3").checkpoint(30);
        Path foreign = Files.write(
                temp.resolve("foreign"), HeadFrames.encode(lateLedger().head).toByteArray());
        assertUnverifiable("wrong-head", "--head", foreign);

        assertThat(verify("--resume", head).exit()).isZero();
        Files.write(copy.resolve("head"), older);
        assertUnverifiable("outdated", "--resume", head);

        Files.writeString(genesis, ExampleLedger.withCharter().genesis.toJson());
        assertThat(verify("--resume", head).err()).contains("belongs to a different cluster");
    }

    private static ExampleLedger lateLedger() {
        return ExampleLedger.withCharter()
                .adopt(100, new Action.SetParameter("ledger", 1))
                .put("a", "1")
                .put("b", "2")
                .checkpoint(110);
    }

    @Test
    void ledgerThatWasEnabledLateSaysWhereItStarts() throws IOException {
        ExampleLedger late = lateLedger();
        copy = temp.resolve("late");
        for (String file : List.of("head", "index/0/0", "bodies/0/0", "heads/0/0", "eras/0/1")) {
            new DiskLedgerFiles(copy)
                    .replace(
                            file, late.directory.source().read(file, 0, 100_000).join());
        }
        Files.writeString(genesis, late.genesis.toJson());

        assertThat(verify("--resume", head).out()).contains("The ledger starts after sequence number 100");
        assertThat(Json.parse(verify("--resume", head, "--json").out())
                        .path("startsAfterSeq")
                        .asLong())
                .isEqualTo(100);
    }
}
