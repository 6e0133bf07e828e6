package io.pbft.checks;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/** Checks all Java sources against {@link Tidy} and all text files against {@link TextRules}. */
class TidyTest {
    private static final Repository REPOSITORY = Repository.open();
    private static final List<Source> SOURCES = REPOSITORY.sources();

    @TestFactory
    Stream<DynamicTest> everySourceFollowsEveryRule() {
        return Tidy.RULES.stream()
                .map(rule -> DynamicTest.dynamicTest(
                        rule.name(),
                        () -> assertThat(SOURCES.stream()
                                        .flatMap(source -> rule.findings(source).stream())
                                        .toList())
                                .as("%s (%s)", rule.name(), rule.because())
                                .isEmpty()));
    }

    @Test
    void noTextNamesAMachineOrARegistry() {
        assertThat(REPOSITORY.files().entrySet().stream()
                        .flatMap(file -> TextRules.check(file.getKey(), file.getValue()).stream())
                        .toList())
                .isEmpty();
    }

    /** Guards against passing vacuously because the wrong directory was scanned. */
    @Test
    void scanFindsTheModuleSources() {
        TreeSet<String> seen = new TreeSet<>();
        SOURCES.forEach(source -> seen.add(source.packageName()));
        assertThat(seen)
                .contains(
                        "io.pbft.crypto", "io.pbft.protocol", "io.pbft.replica.core", "io.pbft.cli", "io.pbft.checks");
        assertThat(SOURCES).anyMatch(Source::isCore).anyMatch(Source::isTest);
        assertThat(REPOSITORY.files()).containsKeys("pom.xml", "pbft", ".ci/run");
    }

    @Test
    void everyModuleHasDependencyRules() {
        List<String> modules = REPOSITORY
                .files()
                .get("pom.xml")
                .lines()
                .filter(line -> line.contains("<module>"))
                .map(line -> line.replaceAll("</?module>", "").strip())
                .filter(module -> !module.equals("integrations/bom") && !module.equals("tools/compatibility/consumers"))
                .toList();
        assertThat(Tidy.DIRECTION.keySet()).containsExactlyInAnyOrderElementsOf(modules);
    }
}
