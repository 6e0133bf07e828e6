package io.pbft.protocol.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class FormatTest {
    private static final Format<Asked> JSON = Format.json(Asked.class);

    sealed interface Asked {
        record Add(String name, int count) implements Asked {
            public Add {
                if (count < 1) {
                    throw new IllegalArgumentException("a count is 1 or more");
                }
            }
        }

        record Show(List<String> names, Map<String, Long> above) implements Asked {}
    }

    @Test
    void recordsRoundTripWithTypeProperty() {
        Asked add = new Asked.Add("Größe", 3);
        assertThat(JSON.encode(add).toUtf8()).isEqualTo("{\"type\":\"Add\",\"name\":\"Größe\",\"count\":3}");
        assertThat(JSON.decode(JSON.encode(add))).isEqualTo(add);
        Asked show = new Asked.Show(List.of("a", "b"), Map.of("z", 1L, "a", 2L));
        assertThat(JSON.decode(JSON.encode(show))).isEqualTo(show);
        assertThat(JSON.encode(show).toUtf8()).contains("{\"a\":2,\"z\":1}");
    }

    /** Resembles a Kotlin data class without annotations. */
    private static final class Plain {
        private final int count;

        Plain(int count) {
            this.count = count;
        }

        int getCount() {
            return count;
        }
    }

    @Test
    void undecodableTypeIsRejectedAtCreation() {
        assertThat(new Plain(1).getCount()).isEqualTo(1);
        assertThatThrownBy(() -> Format.json(Plain.class))
                .hasMessageContaining("Plain cannot be read from JSON: make it a record");
        assertThat(Format.json(Long.class).decode(Bytes.utf8("7"))).isEqualTo(7);
        assertThat(Format.json(int[].class).decode(Bytes.utf8("[7]"))).containsExactly(7);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "null",
                "rob a bank",
                "{\"type\":\"Steal\"}",
                "{\"type\":\"Add\",\"name\":\"a\"}",
                "{\"type\":\"Add\",\"name\":null,\"count\":1}",
                "{\"type\":\"Add\",\"name\":\"a\",\"count\":1.5}",
                "{\"type\":\"Add\",\"name\":\"a\",\"count\":\"1\"}",
                "{\"type\":\"Add\",\"name\":\"a\",\"count\":1,\"more\":1}",
                "{\"type\":\"Add\",\"name\":\"a\",\"count\":1} {}"
            })
    void invalidInputIsRejectedWithFixedMessage(String json) {
        assertThatThrownBy(() -> JSON.decode(Bytes.utf8(json)))
                .isExactlyInstanceOf(IllegalArgumentException.class)
                .hasMessage("this is no Asked");
    }

    @Test
    void constructorMessageIsPreserved() {
        assertThatThrownBy(() -> JSON.decode(Bytes.utf8("{\"type\":\"Add\",\"name\":\"a\",\"count\":0}")))
                .hasMessage("a count is 1 or more");
    }

    @Test
    void customTextAndBytesFormatsWork() {
        Format<Optional<?>> broken = Format.of(optional(), value -> new byte[0], bytes -> {
            throw new java.io.IOException("truncated at 7");
        });
        assertThatThrownBy(() -> broken.decode(Bytes.EMPTY)).hasMessage("this is no Optional");
        assertThat(Format.text().decode(Format.text().encode("né"))).isEqualTo("né");
        assertThat(Format.bytes().encode(Bytes.utf8("x"))).isEqualTo(Bytes.utf8("x"));
    }

    @SuppressWarnings("unchecked")
    private static Class<Optional<?>> optional() {
        return (Class<Optional<?>>) (Class<?>) Optional.class;
    }

    @Test
    void serviceNamePrefixesOperations() {
        Service<String, String> echo = Service.of(Format.text(), Format.text());
        assertThat(echo.encode("hi")).isEqualTo(Bytes.utf8("hi"));
        assertThat(echo.named("echo").encode("hi").toHex()).isEqualTo("ff04" + "6563686f" + "6869");
        assertThatThrownBy(() -> echo.named("An Echo")).hasMessageContaining("not by \"An Echo\"");
    }
}
