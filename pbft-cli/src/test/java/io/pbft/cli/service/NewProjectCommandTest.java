package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.CommandRun;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class NewProjectCommandTest {
    @TempDir
    private Path dir;

    @ParameterizedTest
    @CsvSource({"land-registry,LandRegistryService", "3d--shop-,My3dShopService", "typed,MyTypedService"})
    void everyServiceNameYieldsAClassName(String name, String type) {
        assertThat(CommandRun.of("service", "new", name, dir, "--package", "org.acme")
                        .exit())
                .isZero();

        assertThat(dir.resolve("src/main/java/org/acme/" + type + ".java"))
                .content()
                .contains("package org.acme;", "class " + type + " ", "super(\"" + name + "\"");
    }

    @ParameterizedTest
    @CsvSource({
        "Bank,com.acme,lower-case letters",
        "../bank,com.acme,lower-case letters",
        "etcd,com.acme,built-in service",
        "bank,com.new,--package",
        "bank,com..acme,--package",
        "bank,java.bank,--package",
        "bank,com.ac$me,--package"
    })
    void invalidNameWritesNothing(String name, String packageName, String reason) {
        CommandRun run = CommandRun.of("service", "new", name, dir, "--package", packageName);

        assertThat(run.exit()).isEqualTo(2);
        assertThat(run.err()).contains(reason);
        assertThat(dir).isEmptyDirectory();
    }

    @ParameterizedTest
    @ValueSource(strings = {"pom.xml", "src"})
    void existingFileIsKeptAndNothingIsWritten(String name) throws IOException {
        Path file = Files.writeString(dir.resolve(name), "mine");

        CommandRun run = CommandRun.of("service", "new", "bank", dir);

        assertThat(run.exit()).isEqualTo(2);
        assertThat(run.err()).contains(file + " exists");
        assertThat(file).hasContent("mine");
        try (Stream<Path> files = Files.list(dir)) {
            assertThat(files).containsExactly(file);
        }
    }

    /** The integration tests run Maven offline, so they can use only the versions that this build has resolved. */
    @Test
    void projectUsesTheVersionsOfThisBuild() throws IOException {
        assertThat(CommandRun.of("service", "new", "bank", dir).exit()).isZero();

        List<String> versions = Pattern.compile(">\\d+\\.\\d+\\.\\d+</(?=version>)")
                .matcher(Files.readString(dir.resolve("pom.xml")))
                .results()
                .map(version -> version.group())
                .toList();
        assertThat(Files.readString(Path.of("..", "pom.xml")) + Files.readString(Path.of("pom.xml")))
                .contains(versions);
    }
}
