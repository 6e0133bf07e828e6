package io.pbft.checks;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Surefire ignores a pattern that matches nothing, so a renamed test would leave the first tier unnoticed. */
class FirstTierTest {
    @Test
    void everyPatternSelectsATest() {
        Repository repository = Repository.open();
        List<String> tests = repository.sources().stream()
                .filter(source -> source.isTest() && !source.text().contains("\n@Tag(\"slow\")"))
                .filter(source -> !source.text().contains("\n@Tag(\"long\")"))
                .map(Source::path)
                .toList();
        Stream<String> patterns = repository
                .files()
                .get("tools/test-tiers/first.txt")
                .lines()
                .filter(line -> !line.isBlank() && !line.startsWith("#"))
                .flatMap(line -> Stream.of(line.split(", ")));

        assertThat(patterns).isNotEmpty().allMatch(pattern -> {
            String regex = "/" + pattern.replace("**/", "(.+/)?").replace("*", "\\w*") + "\\.java$";
            return tests.stream().anyMatch(Pattern.compile(regex).asPredicate());
        });
    }
}
