package io.pbft.cli.released;

import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The records of the previous release's behavior towards scripts.
 *
 * <p>A line that the current build breaks on purpose starts with {@code [broken: PHRASE]}, where the phrase is quoted from the
 * changelog's announcement. The tests skip such a line. Its replacement, if it has one, follows on the next line.
 */
enum ScriptRecord {
    COMMANDS("commands-"),
    OUTPUT("output-");

    private static final Pattern BREAK = Pattern.compile("\\[broken: (.+?)] ");

    private final String prefix;

    ScriptRecord(String prefix) {
        this.prefix = prefix;
    }

    /** Returns the lines that must still hold. */
    List<String> lines() throws IOException {
        return allLines().stream()
                .filter(line -> !BREAK.matcher(line).lookingAt())
                .toList();
    }

    /** Returns the phrases that the changelog must contain. */
    List<String> announcements() throws IOException {
        return allLines().stream()
                .map(BREAK::matcher)
                .filter(Matcher::lookingAt)
                .map(mark -> mark.group(1))
                .distinct()
                .toList();
    }

    private List<String> allLines() throws IOException {
        List<String> releases = ReleasedArchive.releases();
        return Files.readAllLines(
                ReleasedArchive.DIRECTORY.resolve(prefix + releases.get(releases.size() - 1) + ".txt"));
    }
}
