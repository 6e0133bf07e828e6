package io.pbft.cli.support;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.Main;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;
import picocli.CommandLine.ParseResult;

class EnvironmentDefaultsTest {
    private static final CommandLine PBFT = Main.commandLine();

    @Test
    void addressInPbftAdminIsNotReadAsAKeyFile() {
        Map<String, String> variables = Map.of("PBFT_ADMIN", "127.0.0.1:9700");
        assertThat(admin("replica", variables)).isEqualTo("127.0.0.1:9700");
        assertThat(admin("config", variables)).isNull();
    }

    @Test
    void keyFileHasItsOwnVariable() {
        Map<String, String> variables = Map.of("PBFT_ADMIN", "[::1]:9700", "PBFT_ADMIN_KEY", "admin.pem");
        assertThat(admin("replica", variables)).isEqualTo("[::1]:9700");
        assertThat(admin("config", variables)).isEqualTo("admin.pem");
    }

    @ParameterizedTest
    @CsvSource({
        "1, --verbose, true",
        "true, --verbose, true",
        "1, --strict, true",
        "1, --strict=false, false",
        "0, --verbose, false",
        "false, --verbose, false",
        "'', --verbose, false",
        "0, --strict, true"
    })
    void strictOptionTakesPrecedenceOverItsVariable(String variable, String option, boolean expected) {
        for (String line : List.of("init --dir D", "doctor --dir D", "import-zookeeper P --dir D", "limit 1 --dir D")) {
            String[] words = (line + " " + option).split(" ", -1);
            ParseResult parsed = Main.commandLine(words)
                    .setDefaultValueProvider(new EnvironmentDefaults(Map.of("PBFT_STRICT", variable)::get))
                    .parseArgs(words);
            boolean strict =
                    parsed.subcommand().commandSpec().findOption("--strict").getValue();
            assertThat(strict).as(line).isEqualTo(expected);
        }
    }

    private static String admin(String command, Map<String, String> variables) {
        return new EnvironmentDefaults(variables::get)
                .defaultValue(
                        PBFT.getSubcommands().get(command).getCommandSpec().findOption("--admin"));
    }
}
