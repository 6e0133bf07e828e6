package io.pbft.cli.run;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.service.JarVersion;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** In the tables, {@code 1a} and {@code 1b} are two builds of version 1, and {@code 1-} is its retirement. */
class NamedJarsTest {
    private static List<JarVersion> jars(String builds) {
        return Stream.of(builds.split(" "))
                .filter(build -> !build.isEmpty())
                .map(build -> new JarVersion(
                        "bank",
                        build.charAt(0) - '0',
                        build.endsWith("-") ? Digest.ZERO : Digest.of(Bytes.utf8(build))))
                .toList();
    }

    private static NamedJars named(String files, String inDirectories) {
        return new NamedJars(jars(files), jars(files + " " + inDirectories));
    }

    @ParameterizedTest
    @CsvSource({"1a, 1b, ''", "1a, '', 1b", "1a, 1b, 1a", "2a, 1a 2b, ''"})
    void rebuildOfTheActiveVersionIsRefused(String active, String files, String inDirectories) {
        int next = jars(active).getFirst().version() + 1;

        assertThatThrownBy(() -> named(files, inDirectories).requireNoRebuild(jars(active)))
                .hasMessageContainingAll("different --dir", "as version " + next, "pbft service activate");
    }

    @ParameterizedTest
    @CsvSource({
        "1a, 1a, '', 0",
        "1a, '', 1a 1b, 0",
        "2a, 1a, '', 0",
        "2a, 1b, 2a, 0",
        "1-, 1a, '', 0",
        "1a, 2a, '', 1",
        "1a, 1a, 2a 2b, 1",
        "'', 1a, '', 1"
    })
    void otherJarsStartWithANoteIfTheyAwaitActivation(String active, String files, String inDirectories, int notes) {
        NamedJars named = named(files, inDirectories);

        assertThatCode(() -> named.requireNoRebuild(jars(active))).doesNotThrowAnyException();
        assertThat(named.notes(jars(active))).hasSize(notes);
    }
}
