package io.pbft.audit.ledger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.replica.ledger.location.HttpCredential;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LedgerCredentialsTest {
    private static final URI URL = URI.create("https://a.example/acme/ledger/");

    @TempDir
    private Path dir;

    @Test
    void credentialsApplyOnlyToTheirOriginAndPath() throws IOException {
        Path file = Files.writeString(
                dir.resolve("credentials"),
                "\uFEFF# Auditors\r\n\r\nhttps://A.example basic Aladdin:open sesame\r\n"
                        + "https://a.example/acme/ Bearer old\r\n");
        Map<String, String> environment = Map.of(
                LedgerCredentials.FILE_VARIABLE,
                file.toString(),
                LedgerCredentials.TEXT_VARIABLE,
                "https://a.example:443/acme bearer new");

        assertThat(new LedgerCredentials(environment, URL).get()).isEqualTo(new HttpCredential.Bearer("new"));
        for (String url : List.of("https://a.example/", "https://a.example/acme2/", "https://a.example/acme/../b/")) {
            assertThat(new LedgerCredentials(environment, URI.create(url)).get())
                    .isEqualTo(new HttpCredential.Basic("Aladdin", "open sesame"));
        }
        for (String url : List.of("http://a.example/", "https://a.example:4433/", "https://a.example.org/")) {
            assertThat(new LedgerCredentials(environment, URI.create(url)).get())
                    .isEqualTo(HttpCredential.NONE);
        }
    }

    @Test
    void linesForBucketsAreParsed() {
        Map.of(
                        "https://a.example/acme?sp=r&sig=a%2Bb", new HttpCredential.SignedQuery("sp=r&sig=a%2Bb"),
                        "https://a.example s3 eu-west-1 ID k/+", new S3Credential("eu-west-1", "ID", "k/+", ""),
                        "https://a.example S3 auto ID key t==", new S3Credential("auto", "ID", "key", "t=="))
                .forEach((line, expected) -> assertThat(
                                new LedgerCredentials(Map.of(LedgerCredentials.TEXT_VARIABLE, line), URL).get())
                        .isEqualTo(expected));
    }

    @Test
    void renewedTokenIsUsedAndAnIncompleteFileIsIgnored() throws IOException {
        Path file = Files.writeString(dir.resolve("credentials"), "https://a.example bearer old");
        LedgerCredentials credentials =
                new LedgerCredentials(Map.of(LedgerCredentials.FILE_VARIABLE, file.toString()), URL);
        Files.delete(file);
        assertThat(credentials.get()).isEqualTo(new HttpCredential.Bearer("old"));
        for (String incomplete : List.of("", "https://a.example bearer ")) {
            Files.writeString(file, incomplete);
            assertThat(credentials.get()).isEqualTo(new HttpCredential.Bearer("old"));
        }
        Files.writeString(file, "https://a.example bearer new");
        assertThat(credentials.get()).isEqualTo(new HttpCredential.Bearer("new"));
    }

    @Test
    void errorsNameTheLineButNotItsContent() throws IOException {
        for (String line : List.of(
                "hunter2",
                "https://a.example basic hunter2",
                "https://a.example bearer hunter2 x",
                "https://u:hunter2@a.example bearer x",
                "https://a.example s3 ID hunter2",
                "https://a.example?sig=hunter2%",
                "https://^hunter2 bearer x")) {
            assertThatThrownBy(() -> new LedgerCredentials(Map.of(LedgerCredentials.TEXT_VARIABLE, "\n" + line), URL))
                    .hasMessageContaining("line 2")
                    .hasMessageNotContaining("hunter2");
        }
        assertThatThrownBy(() -> new LedgerCredentials(
                        Map.of(LedgerCredentials.FILE_VARIABLE, "https://a.example bearer hunter2"), URL))
                .hasMessageContaining("No such file")
                .hasMessageNotContaining("hunter2");
    }
}
