package io.pbft.zookeeper.tree.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Locale;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PathsTest {
    @ParameterizedTest
    @ValueSource(strings = {"/", "/a", "/a/b", "/...", "/.a/a.", "/a b/\u00e4\u20ac", "/~"})
    void acceptsValidPath(String path) {
        Paths.check(path);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "a",
                "//",
                "/a/",
                "/a//b",
                "/.",
                "/..",
                "/./a",
                "/a/../b",
                "/a\u0001",
                "/\u007f",
                "/\ud83d\ude00"
            })
    void rejectsEmptyOrForbiddenNames(String path) {
        assertThatThrownBy(() -> Paths.check(path))
                .isInstanceOfSatisfying(
                        TreeError.class, error -> assertThat(error.code()).isEqualTo(Errors.BAD_ARGUMENTS));
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 7, 1_234_567_890, Integer.MAX_VALUE, -1, Integer.MIN_VALUE})
    void formatsSequenceNumbersLikeZooKeeper(int number) {
        assertThat(Tree.formatSequenceNumber(number)).isEqualTo(String.format(Locale.ROOT, "%010d", number));
    }

    @Test
    void limitsPathLengthInBytes() {
        Paths.check("/" + "a".repeat(Paths.BYTES_MAX - 1));
        assertThatThrownBy(() -> Paths.check("/" + "\u00e4".repeat(Paths.BYTES_MAX / 2)))
                .isInstanceOf(TreeError.class);
    }
}
