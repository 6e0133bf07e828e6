package io.pbft.checks;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Finds tests that the build would skip, and methods of the client libraries that nothing calls. It compares only names. */
class UnusedCodeTest {
    private static final Pattern PUBLIC_METHOD = Pattern.compile("public [^=(;{]* ([a-z]\\w*)\\(");
    private static final Pattern QUALIFIED_NAME = Pattern.compile("[.:](\\w+)");
    private static final Pattern TEST = Pattern.compile("@(Test|ParameterizedTest|RepeatedTest|TestFactory)\\b");

    private final List<Source> sources = Repository.open().sources();

    @Test
    void everyPublicMethodOfTheClientAndTheTestKitHasACaller() {
        Set<String> used = sources.stream()
                .flatMap(source -> matches(QUALIFIED_NAME, source.code()))
                .collect(Collectors.toSet());
        assertThat(sources.stream()
                        .filter(source -> !source.isTest() && !source.path().contains("/internal/"))
                        .filter(source -> source.isIn("io.pbft.client") || source.isIn("io.pbft.testing"))
                        .flatMap(source -> matches(PUBLIC_METHOD, source.code().replaceAll("@Override\\s+public", ""))))
                .isNotEmpty()
                .filteredOn(name -> !used.contains(name))
                .isEmpty();
    }

    @Test
    void onlyThePlantedBugsCampaignHasANameThatTheBuildSkips() {
        assertThat(sources.stream()
                        .filter(source -> TEST.matcher(source.code()).find())
                        .filter(source -> !source.code().contains("abstract class"))
                        .map(Source::path)
                        .filter(path -> !path.matches(".*(Test|IT)\\.java")))
                .singleElement()
                .asString()
                .endsWith("/PlantedBugsCampaign.java");
    }

    /** Jazzer fuzzes only one target per JVM, and the build starts a JVM for each class. */
    @Test
    void fuzzingRunReachesEveryTarget() {
        assertThat(sources.stream().filter(source -> source.code().contains("@FuzzTest")))
                .isNotEmpty()
                .allSatisfy(source -> {
                    assertThat(source.path()).matches("protocol/.*FuzzTest\\.java");
                    assertThat(source.code()).containsOnlyOnce("@FuzzTest");
                });
    }

    private static Stream<String> matches(Pattern pattern, String code) {
        return pattern.matcher(code).results().map(match -> match.group(1));
    }
}
