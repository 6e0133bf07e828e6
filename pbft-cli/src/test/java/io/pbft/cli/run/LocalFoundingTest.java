package io.pbft.cli.run;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.Main;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.support.CommandRunner;
import io.pbft.cli.support.EnvironmentDefaults;
import io.pbft.protocol.membership.InitialServices;
import io.pbft.support.Exit;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LocalFoundingTest {
    private final ClusterDirectory.Layout layout =
            ClusterDirectory.Layout.of(4, 1, "127.0.0.1", 7_000).withServices(InitialServices.KEY_VALUE);

    @Test
    void failedFoundingRemovesOnlyItsOwnFilesAndCanBeRepeated(@TempDir Path dir) throws Exception {
        Files.createFile(dir.resolve("notes.txt"));
        LocalConsortium consortium = new LocalConsortium(dir);
        List<String> names = List.of("acme", "birch");
        CommandRunner failing =
                (out, err, words) -> words[1].equals("install") ? Exit.USAGE : Main.run(out, err, words);

        assertThatThrownBy(() -> new LocalFounding(consortium, failing).found(names, layout, List.of()))
                .hasMessageContaining("'pbft genesis install' failed");
        assertThat(dir.toFile().list()).containsExactly("notes.txt");

        new LocalFounding(consortium, Main::run).found(names, layout, List.of());
        assertThat(consortium.marker()).exists();
    }

    @Test
    void strictVariableAllowsADevelopmentClusterOfTwoOrganizations(@TempDir Path dir) throws Exception {
        LocalConsortium consortium = new LocalConsortium(dir);
        CommandRunner strict = (out, err, words) -> Main.commandLine(words)
                .setDefaultValueProvider(new EnvironmentDefaults(Map.of("PBFT_STRICT", "1")::get))
                .setOut(out)
                .setErr(err)
                .execute(words);

        new LocalFounding(consortium, strict).found(List.of("acme", "birch"), layout, List.of());

        assertThat(consortium.marker()).exists();
    }
}
