package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.UsageMessageSpec;

/** Generates the command reference from the help texts, and fails if the committed page is stale. */
class CommandReferenceTest {
    private static final Path PAGE = Path.of("..", "docs", "reference", "commands.md");
    private static final String MARKER = "<!-- CommandReferenceTest generates the rest of this page. -->\n";
    private static final List<String> GLOBAL_OPTIONS =
            List.of("--verbose", "--passphrase-file", "--ask-passphrase", "--help", "--version");
    private static final int SHARED_COMMANDS_MIN = 7;
    private static final String SHARED_INTRODUCTION = """
            Every command accepts `--verbose`, `--passphrase-file`, `--ask-passphrase`, `--help` and `--version`.
            It accepts the other options of this list if its usage line names them. If a command's section describes
            an option with the same name, that description applies.

            """;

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
        List<CommandLine> commands = visibleCommands(Main.commandLine()).toList();
        List<OptionSpec> shared = sharedOptions(commands);
        assertThat(shared).extracting(OptionSpec::longestName).doesNotHaveDuplicates();
        Help root = plainHelp(commands.get(0));
        Help.Layout layout = root.createDefaultLayout(shared, List.of(), root.colorScheme());
        layout.addOptions(shared, root.parameterLabelRenderer());
        appendSection("Shared options", SHARED_INTRODUCTION, layout.toString(), generated);
        for (CommandLine command : commands) {
            appendSection(command.getCommandSpec().qualifiedName(), "", helpWithout(shared, command), generated);
        }
        if (Boolean.getBoolean("docs.rewrite")) {
            Files.writeString(PAGE, generated);
        }
        assertThat(Files.readString(PAGE))
                .as("%s is stale; run this test with -Ddocs.rewrite", PAGE)
                .isEqualTo(generated.toString());
    }

    private static Stream<CommandLine> visibleCommands(CommandLine command) {
        if (command.getCommandSpec().usageMessage().hidden()) {
            return Stream.empty();
        }
        return Stream.concat(
                Stream.of(command.setUsageHelpAutoWidth(false)),
                command.getSubcommands().values().stream().distinct().flatMap(CommandReferenceTest::visibleCommands));
    }

    /** Returns the options that many commands describe in the same words, starting with the most common one. */
    private static List<OptionSpec> sharedOptions(List<CommandLine> commands) {
        Map<String, List<OptionSpec>> uses = commands.stream()
                .flatMap(CommandReferenceTest::listedOptions)
                .collect(Collectors.groupingBy(CommandReferenceTest::text, LinkedHashMap::new, Collectors.toList()));
        return uses.values().stream()
                .filter(options -> options.size() >= SHARED_COMMANDS_MIN)
                .sorted(Comparator.comparingInt(options -> -options.size()))
                .map(options -> options.get(0))
                .toList();
    }

    private static Stream<OptionSpec> listedOptions(CommandLine command) {
        return command.getCommandSpec().options().stream().filter(option -> !option.hidden());
    }

    private static String text(OptionSpec option) {
        String label = option.arity().max() == 0 ? "" : option.paramLabel();
        return option.longestName() + "=" + label + " " + String.join("\n", option.description());
    }

    /** Returns a command's help without the descriptions of the shared options that its usage line names. */
    private static String helpWithout(List<OptionSpec> shared, CommandLine command) {
        List<String> sharedTexts =
                shared.stream().map(CommandReferenceTest::text).toList();
        List<String> usage = List.of(plainHelp(command).synopsis(0).split("[^\\w-]+"));
        List<OptionSpec> own = listedOptions(command)
                .filter(option -> !GLOBAL_OPTIONS.contains(option.longestName()))
                .filter(option -> !sharedTexts.contains(text(option)) || !usage.contains(option.longestName()))
                .toList();
        var sections = new LinkedHashMap<>(command.getHelpSectionMap());
        sections.put(UsageMessageSpec.SECTION_KEY_OPTION_LIST, help -> help.optionListExcludingGroups(own));
        command.getCommandSpec().usageMessage().sectionMap(sections);
        return command.setHelpFactory(HelpWithoutGlobalOptions::new)
                .getUsageMessage(Help.Ansi.OFF)
                .replaceAll("(?m)^ +\n", "")
                .replaceAll("\n{3,}", "\n\n");
    }

    private static final class HelpWithoutGlobalOptions extends Help {
        HelpWithoutGlobalOptions(CommandSpec command, ColorScheme colors) {
            super(command, colors);
        }

        @Override
        protected Ansi.Text createDetailedSynopsisOptionsText(
                Collection<ArgSpec> done, Comparator<OptionSpec> order, boolean clustersFlags) {
            List<ArgSpec> omitted = new ArrayList<>(done);
            GLOBAL_OPTIONS.forEach(name -> omitted.add(commandSpec().findOption(name)));
            return super.createDetailedSynopsisOptionsText(omitted, order, clustersFlags);
        }
    }

    private static Help plainHelp(CommandLine command) {
        return new Help(command.getCommandSpec(), Help.defaultColorScheme(Help.Ansi.OFF));
    }

    private static void appendSection(String heading, String introduction, String help, StringBuilder page) {
        page.append("\n## ").append(heading).append("\n\n").append(introduction).append("```text\n");
        help.stripTrailing()
                .lines()
                .forEach(line -> page.append(line.stripTrailing()).append('\n'));
        page.append("```\n");
    }
}
