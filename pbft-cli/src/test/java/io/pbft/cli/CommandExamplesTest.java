package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.simulator.SimOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.ParseResult;

/** Checks that the examples in the manual and in help use existing options, and that help fits a terminal. */
class CommandExamplesTest {
    private static final int COLUMNS = 80;
    private static final Path ROOT = Path.of("..").toAbsolutePath().normalize();

    /** Collects all unknown arguments instead of failing at the first. */
    private static final CommandLine COMMAND = Main.commandLine().setUnmatchedArgumentsAllowed(true);

    static {
        all(COMMAND).forEach(command -> command.getCommandSpec().parser().collectErrors(true));
    }

    /** Matches a command between backquotes, or in a listing up to its trailing comment. */
    private static final Pattern EXAMPLE = Pattern.compile(
            "(?:^ {2,8}(?:.* \\| |.* -u pbft (?:-- )?)?|`)(?:\\./)?pbft (?<words>[^`|>&]*?)(?= {2}|[`|>&]|$)",
            Pattern.MULTILINE);

    /** Matches a placeholder, which prevents the values of an example from being checked. */
    private static final Pattern PLACEHOLDER = Pattern.compile("\\b[A-Z]+\\b|\\.\\.\\.");

    @Test
    void pagesShowOptionsThatExist() throws IOException {
        List<String> unknown = new ArrayList<>();
        int examples = 0;
        List<Path> pages = new ArrayList<>(List.of(ROOT.resolve("README.md")));
        try (Stream<Path> manual = Files.walk(ROOT.resolve("docs"))) {
            manual.filter(file -> file.toString().endsWith(".md")).forEach(pages::add);
        }
        for (Path page : pages) {
            examples += check(ROOT.relativize(page).toString(), read(page).replaceAll("\\\\\n *", ""), unknown);
        }
        assertThat(unknown).isEmpty();
        assertThat(examples).isGreaterThan(100);
    }

    @Test
    void helpShowsOptionsThatExistAndFitsATerminal() {
        List<String> wrong = new ArrayList<>();
        int examples = 0;
        for (CommandLine command : all(COMMAND)) {
            String name = command.getCommandSpec().qualifiedName();
            String[] footer = command.getCommandSpec().usageMessage().footer();
            examples += check(name, String.join("\n", footer).replace("\\\n", " "), wrong);
            Arrays.stream(footer)
                    .flatMap(String::lines)
                    .filter(line -> line.startsWith("  ") && line.length() > COLUMNS)
                    .forEach(line -> wrong.add(name + ": is wrapped: " + line));
        }
        assertThat(wrong).isEmpty();
        assertThat(examples).isGreaterThan(60);
    }

    @Test
    void detectsUnknownCommandsAndOptions() {
        assertThat(problem("pack", "--dir", "D", "--replica", "4")).isEqualTo("--replica");
        assertThat(problem("pak", "--dir", "D")).contains("pak");
        assertThat(problem("sim", "--seed", "7", "--dropp", "0.1")).contains("--dropp");
    }

    private static int check(String where, String text, List<String> unknown) {
        List<String> examples =
                EXAMPLE.matcher(text).results().map(found -> found.group(1)).toList();
        for (String example : examples) {
            String problem = problem(example.replaceAll("[\\[\\]]", "").strip().split("\\s+"));
            if (!problem.isEmpty()) {
                unknown.add(where + ": pbft " + example + ": " + problem);
            }
        }
        return examples.size();
    }

    /** Returns the unrecognized arguments or the parse error, or an empty string if the example is valid. */
    private static String problem(String... words) {
        ParseResult parsed = COMMAND.parseArgs(words);
        while (parsed.hasSubcommand()) {
            parsed = parsed.subcommand();
        }
        List<String> unmatched = parsed.unmatched();
        String name = parsed.commandSpec().name();
        if (!name.equals("sim")) {
            // Check only option names, because values may be placeholders. A campaign parses its own options.
            return unmatched.stream()
                    .filter(word -> name.equals("pbft") || (word.startsWith("-") && !name.equals("campaign")))
                    .collect(Collectors.joining(" "));
        }
        try {
            if (!PLACEHOLDER.matcher(String.join(" ", unmatched)).find()) {
                SimOptions.parse(unmatched);
            }
            return "";
        } catch (IllegalArgumentException e) {
            return String.valueOf(e.getMessage());
        }
    }

    private static List<CommandLine> all(CommandLine command) {
        List<CommandLine> all = new ArrayList<>(List.of(command));
        command.getSubcommands().values().forEach(sub -> all.addAll(all(sub)));
        return all;
    }

    private static String read(Path page) {
        try {
            return Files.readString(page);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
