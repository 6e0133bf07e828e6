package io.pbft.replica.core.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.Release;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SystemEntryTest {
    /** A capital letter as a character, or up to two of them as encoded text. */
    private static final Pattern PREFIX_LITERAL = Pattern.compile("'[A-Z]'|utf8\\(\"[A-Z]{1,2}\"\\)");

    /** The rows were taken from the sources of each release. Add those of a new release, and never change one. */
    @ParameterizedTest
    @CsvSource(textBlock = """
            F, 4, V0_1, DROPPED
            S, 12, V0_1, DROPPED
            R, 20, V0_1, DROPPED
            T, 0, V0_1, COPIED_ALSO_BY_RESTORE
            A, 0, V0_2, DROPPED
            B, 4, V0_2, DROPPED
            C, 4, V0_2, DERIVED
            E, 10, V0_2, DROPPED
            G, 0, V0_2, DROPPED
            H, 8, V0_2, DROPPED
            N, 0, V0_2, DERIVED
            P, 8, V0_2, DROPPED
            W, 0, V0_2, DROPPED
            D, 32, V0_4, DROPPED
            F, 0, V0_4, DERIVED
            K, 0, V0_4, DROPPED
            L, 0, V0_4, DROPPED
            Q, 4, V0_4, COPIED
            X, 32, V0_4, DROPPED
            Y, 8, V0_4, COPIED
            Z, 32, V0_4, DERIVED
            F, 1, V0_5, COPIED
            I, 6, V0_5, DERIVED
            OC, 8, V0_5, COPIED
            OG, 6, V0_5, COPIED_IF_ORGANIZATION_CONTINUES
            U, 0, V0_5, COPIED_IF_ORGANIZATION_CONTINUES
            U, 6, V0_5, COPIED_IF_ORGANIZATION_CONTINUES
            V, 33, V0_5, DROPPED
            """)
    void releasedKeysKeepTheirDeclaration(
            String prefix, int suffixBytes, Release release, SystemEntry.Successor successor) {
        SystemEntry kind = SystemEntry.of(Bytes.utf8(prefix + "\5".repeat(suffixBytes)));

        assertThat(kind.release()).isEqualTo(release);
        assertThat(kind.successor()).isEqualTo(successor);
    }

    @Test
    void similarKeysAreUnknown() {
        assertThat(Stream.of("", "J", "O", "OX", "T1", "F\6", "F12", "F12345"))
                .allMatch(key -> SystemEntry.find(Bytes.utf8(key)).isEmpty());
    }

    /** If two kinds share a key, they also share a key that consists of the longer prefix and padding. */
    @Test
    void noKeyBelongsToTwoKinds() {
        for (SystemEntry kind : SystemEntry.values()) {
            for (int padding = 0; padding <= 64; padding++) {
                Bytes key = kind.key(new byte[padding]);
                assertThat(Stream.of(SystemEntry.values()).filter(other -> other.matches(key)))
                        .as("the kinds of the key %s", key.toHex())
                        .hasSizeLessThan(2);
            }
        }
    }

    @Test
    void noOtherClassDeclaresAPrefix() throws IOException {
        List<String> declarations = new ArrayList<>();
        try (Stream<Path> files = Files.walk(Path.of("src/main/java"))) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                Files.readAllLines(file).stream()
                        .filter(line -> !line.strip().startsWith("*")
                                && PREFIX_LITERAL.matcher(line).find())
                        .forEach(line -> declarations.add(file.getFileName() + ": " + line.strip()));
            }
        }

        assertThat(declarations).allMatch(line -> line.startsWith("SystemEntry.java"));
    }
}
