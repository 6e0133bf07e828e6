package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.governance.Proposal;
import io.pbft.support.CliException;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

class TextBlockTest {
    private static final TextBlock BLOCK = new TextBlock(TextBlock.Kind.PROPOSAL, Bytes.utf8("content ".repeat(20)));
    private static final String TEXT = BLOCK.format();

    @TempDir
    private Path temp;

    static Stream<String> reformatted() {
        return Stream.of(
                TEXT,
                TEXT.replace("\n", "\r\n"),
                TEXT.indent(4),
                TEXT + TEXT.replaceAll("(?m)^", "> "),
                new TextBlock(TextBlock.Kind.APPROVAL, Bytes.EMPTY).format() + "Acme wrote:" + TEXT,
                TEXT.replace("\n", " "),
                TEXT.replace("\n", "").replaceAll(".{17}", "$0=\r\n"),
                TEXT.replaceAll("(?m)^", "> > "),
                TEXT.replace("--", "\u2014").replace(" ", "\u00a0"),
                TEXT.toUpperCase(Locale.ROOT),
                "Hello,\nthis only adds a client. \u4f60\u597d\n```\n" + TEXT + "```\nRegards");
    }

    @ParameterizedTest
    @MethodSource("reformatted")
    void blockSurvivesReformattingInEveryEncoding(String text) throws IOException {
        for (String charset : List.of("UTF-8", "UTF-16LE", "UTF-16BE")) {
            for (String mark : List.of("", "\ufeff")) {
                assertThat(TextBlock.read(
                                Files.writeString(temp.resolve("file"), mark + text, Charset.forName(charset))))
                        .isEqualTo(BLOCK);
            }
        }
    }

    static Stream<Arguments> unusable() {
        return Stream.of(
                Arguments.of("", "is empty"),
                Arguments.of("{}", "no line such as BEGIN PBFT PROPOSAL"),
                Arguments.of(
                        TEXT + new TextBlock(TextBlock.Kind.PROPOSAL, Bytes.EMPTY).format(),
                        "also a proposal with different content"),
                Arguments.of(TEXT + TEXT.substring(0, 100), "truncated"),
                Arguments.of(TEXT.substring(0, 100) + TEXT, "added, lost or changed"),
                Arguments.of(TEXT.substring(0, 100), "truncated"),
                Arguments.of(TEXT.replaceFirst("636f", "636e"), "added, lost or changed"),
                Arguments.of(TEXT.replaceFirst("\n", "\nThis only adds a client.\n"), "added, lost or changed"),
                Arguments.of(TEXT.replace("PROPOSAL", "APPROVAL"), "added, lost or changed"),
                Arguments.of(TEXT + " ".repeat(TextBlock.FILE_BYTES_MAX), "larger than"),
                Arguments.of(
                        new TextBlock(TextBlock.Kind.APPROVAL, Bytes.EMPTY).format(),
                        "contains an approval, but a proposal"),
                Arguments.of(TEXT, "invalid or comes from a later release"));
    }

    @ParameterizedTest(name = "{1}")
    @MethodSource("unusable")
    void errorNamesTheFileAndTheCause(String text, String cause) throws IOException {
        Path file = Files.writeString(temp.resolve("file"), text);
        assertThatThrownBy(() -> TextBlock.read(file, TextBlock.Kind.PROPOSAL, Proposal::decode))
                .isInstanceOf(CliException.class)
                .hasMessageContainingAll(file.toString(), cause);
    }
}
