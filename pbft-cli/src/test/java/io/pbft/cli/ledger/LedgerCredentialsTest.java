package io.pbft.cli.ledger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LedgerCredentialsTest {
    @TempDir
    private Path dir;

    @Test
    void credentialsApplyOnlyToTheirOriginAndPath() throws IOException {
        Path file = Files.writeString(
                dir.resolve("credentials"),
                "\uFEFF# Auditors\r\n\r\nhttps://A.example basic Aladdin:open sesame\r\n"
                        + "https://a.example/acme/ Bearer old\r\n");
        LedgerCredentials credentials = new LedgerCredentials(Map.of(
                LedgerCredentials.FILE_VARIABLE,
                file.toString(),
                LedgerCredentials.TEXT_VARIABLE,
                "https://a.example:443/acme bearer new"));

        assertThat(credentials.authorization(URI.create("https://a.example/acme/ledger/")))
                .contains("Bearer new");
        for (String url : List.of("https://a.example/", "https://a.example/acme2/", "https://a.example/acme/../b/")) {
            assertThat(credentials.authorization(URI.create(url))).contains("Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==");
        }
        for (String url : List.of("http://a.example/", "https://a.example:4433/", "https://a.example.org/")) {
            assertThat(credentials.authorization(URI.create(url))).isEmpty();
        }
    }

    @Test
    void errorsNameTheLineButNotItsContent() throws IOException {
        for (String line : List.of(
                "hunter2",
                "https://a.example basic hunter2",
                "https://a.example bearer hunter2 x",
                "https://u:hunter2@a.example bearer x",
                "https://^hunter2 bearer x")) {
            assertThatThrownBy(() -> new LedgerCredentials(Map.of(LedgerCredentials.TEXT_VARIABLE, "\n" + line)))
                    .hasMessageContaining("line 2")
                    .hasMessageNotContaining("hunter2");
        }
        Path utf16 = Files.writeString(dir.resolve("utf16"), "https://a.example bearer x", StandardCharsets.UTF_16);
        assertThatThrownBy(() -> new LedgerCredentials(Map.of(LedgerCredentials.FILE_VARIABLE, utf16.toString())))
                .hasMessageContaining("UTF-8");
        assertThatThrownBy(() -> new LedgerCredentials(
                        Map.of(LedgerCredentials.FILE_VARIABLE, "https://a.example bearer hunter2")))
                .hasMessageContaining("No such file")
                .hasMessageNotContaining("hunter2");
    }
}
