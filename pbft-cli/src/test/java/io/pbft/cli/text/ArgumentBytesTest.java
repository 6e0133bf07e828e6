package io.pbft.cli.text;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.support.text.ArgumentBytes;
import io.pbft.support.text.TerminalText;
import java.io.ByteArrayOutputStream;
import java.io.PrintWriter;
import java.util.Random;
import org.junit.jupiter.api.Test;

class ArgumentBytesTest {
    @Test
    void arbitraryBytesRoundTrip() {
        Random random = new Random(7);
        for (int i = 0; i < 20_000; i++) {
            byte[] some = new byte[random.nextInt(12)];
            for (int k = 0; k < some.length; k++) {
                // Half of the bytes are non-ASCII, to exercise UTF-8 lead and continuation bytes.
                some[k] = (byte) (random.nextBoolean() ? 0x80 + random.nextInt(0x80) : random.nextInt(0x80));
            }
            Bytes bytes = Bytes.wrap(some);
            assertThat(ArgumentBytes.toBytes(ArgumentBytes.toEscapedString(bytes)))
                    .isEqualTo(bytes);
        }
    }

    @Test
    void validUtf8IsUnchanged() {
        String text = "größe \uD83D\uDE00 日本";
        assertThat(ArgumentBytes.toEscapedString(Bytes.utf8(text))).isEqualTo(text);
        assertThat(ArgumentBytes.toBytes(text)).isEqualTo(Bytes.utf8(text));
    }

    @Test
    void writerPreservesBytesAcrossSplitWrites() {
        Bytes bytes = Bytes.fromHex("67f6ff00c3b6f09f98800a");
        for (int part : new int[] {1, 2, 100}) {
            ByteArrayOutputStream out = new ByteArrayOutputStream();
            PrintWriter writer = new PrintWriter(new ArgumentBytesWriter(out));
            String words = ArgumentBytes.toEscapedString(bytes);
            for (int i = 0; i < words.length(); i += part) {
                writer.print(words.substring(i, Math.min(words.length(), i + part)));
            }
            writer.flush();
            assertThat(Bytes.wrap(out.toByteArray())).isEqualTo(bytes);
        }
    }

    @Test
    void onlyHelpAndVersionAreShortOptions() {
        String[] words =
                Arguments.escapeDataDashes(new String[] {"-h", "-V", "-hello", "-5", "-.5", "--dir", "-", "-Version"});
        assertThat(words).startsWith("-h", "-V").contains("-5", "-.5", "--dir", "-");
        assertThat(words[2]).doesNotStartWith("-");
        assertThat(ArgumentBytes.unescapeDash(words[2])).isEqualTo("-hello");
        assertThat(ArgumentBytes.toBytes(words[7])).isEqualTo(Bytes.utf8("-Version"));
    }

    @Test
    void controlCharactersAreEscapedForATerminal() {
        assertThat(TerminalText.escapeLine("a\tb\n\u001b[2J\u202e\u0085")).isEqualTo("a\\tb\\n\\x1b[2J\\u202e\\u0085");
        assertThat(TerminalText.escapeMultiline("a\tb\n\u0007")).isEqualTo("a\tb\n\\x07");
        assertThat(TerminalText.escapeLine(ArgumentBytes.toEscapedString(Bytes.fromHex("fe41"))))
                .isEqualTo("\\xfeA");
        assertThat(TerminalText.escapeLine("größe \\ 😀")).isEqualTo("größe \\ 😀");
    }

    @Test
    void encodingsRoundTrip() {
        Bytes bytes = Bytes.fromHex("00fffe2d0a");
        for (Encoding encoding : Encoding.values()) {
            assertThat(encoding.decode(encoding.encode(bytes))).isEqualTo(bytes);
        }
        assertThat(Encoding.HEX.decode("0x00FF")).isEqualTo(Bytes.fromHex("00ff"));
        assertThat(Encoding.BASE64.decode("_-8=")).isEqualTo(Bytes.fromHex("ffef"));
    }
}
