package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** Generates the command reference from the help texts, and fails if the committed page is stale. */
class CommandReferenceTest {
    private static final Path PAGE = Path.of("..", "docs", "reference", "commands.md");
    private static final String MARKER = "<!-- CommandReferenceTest generates the rest of this page. -->\n";
    private static final String COMMON_OPTIONS = "(?m)^ +(--verbose|-h, --help|-V, --version) .*\\R( {12,}.*\\R)*";

    private final Locale locale = Locale.getDefault();

    /** picocli sorts the options by the letter case of the default locale. */
    @BeforeEach
    void useTheRootLocale() {
        Locale.setDefault(Locale.ROOT);
    }

    @AfterEach
    void restoreTheLocale() {
        Locale.setDefault(locale);
    }

    @Test
    void pageMatchesTheHelpTexts() throws IOException {
        String page = Files.readString(PAGE);
        assertThat(page).contains(MARKER);
        StringBuilder generated = new StringBuilder(page.substring(0, page.indexOf(MARKER)) + MARKER);
        append(Main.commandLine(), generated);
        if (Boolean.getBoolean("docs.rewrite")) {
            Files.writeString(PAGE, generated);
        }
        assertThat(Files.readString(PAGE))
                .as("%s is stale; run this test with -Ddocs.rewrite", PAGE)
                .isEqualTo(generated.toString());
    }

    private static void append(CommandLine command, StringBuilder page) {
        if (command.getCommandSpec().usageMessage().hidden()) {
            return;
        }
        page.append("\n## ").append(command.getCommandSpec().qualifiedName()).append("\n\n```text\n");
        String help = command.setUsageHelpAutoWidth(false).getUsageMessage(CommandLine.Help.Ansi.OFF);
        (command.getParent() == null ? help : help.replaceAll(COMMON_OPTIONS, ""))
                .stripTrailing()
                .lines()
                .forEach(line -> page.append(line.stripTrailing()).append('\n'));
        page.append("```\n");
        command.getSubcommands().values().stream().distinct().forEach(subcommand -> append(subcommand, page));
    }
}
