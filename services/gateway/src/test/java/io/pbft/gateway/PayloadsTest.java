package io.pbft.gateway;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Format;
import io.pbft.support.text.Json;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PayloadsTest {
    private static String embed(Bytes result) {
        ObjectNode document = Json.object();
        Payloads.put(document, "result", result, Payloads.Style.JSON);
        return Payloads.toLine(document);
    }

    @Test
    void numbersKeepEveryDigit() {
        String numbers = "[0.10000000000000000000001,1e400,-0.0," + "9".repeat(2_000) + "]";
        assertThat(embed(Bytes.utf8(numbers))).isEqualTo("{\"result\":" + numbers + "}");
    }

    @Test
    void onlyNumbersOutsideOfStringsAreQuotedAndUnwrapped() {
        String text = "\"$1 \\\" 2 {\\\"$number\\\":\\\"3\\\"} " + "\\\\".repeat(100_000) + "\"";
        String plain = "{\"4\":[-0.10e+5,true," + text + ",0]}";
        ObjectNode document = Json.object();
        Payloads.put(document, "result", Bytes.utf8(plain), Payloads.Style.QUOTED_NUMBERS);
        assertThat(Payloads.toLine(document))
                .isEqualTo("{\"numbers\":\"string\",\"result\":{\"4\":[\"-0.10e+5\",true," + text + ",\"0\"]}}");
        String wrapped = "{\"4\":[{ \"$number\" :\n\"-0.10e+5\" },true," + text + ",0]}";
        assertThat(Payloads.unwrapNumbers(Bytes.utf8(wrapped))).isEqualTo(Bytes.utf8(plain));
        for (String invalid : new String[] {"1", "\"01\"", "\"NaN\"", "\"1\",\"a\":2"}) {
            assertThatIllegalArgumentException()
                    .isThrownBy(() -> Payloads.unwrapNumbers(Bytes.utf8("{\"$number\":" + invalid + "}")));
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "1,\"outcome\":\"failed\"",
                "{}}",
                "{} {}",
                "\"open",
                "[\"a\nb\"]",
                "{\"a\":1",
                "42\n",
                "01",
                "NaN",
                "1//",
                "\uFEFF{}",
                ""
            })
    void anythingButOneJsonValueIsReturnedAsText(String result) {
        assertThat(Json.parse(embed(Bytes.utf8(result))))
                .isEqualTo(Json.object().put("resultText", result));
    }

    @Test
    void embeddedJsonHasNoLineBreakOrTerminalControl() {
        assertThat(embed(Bytes.utf8("{\r\n\"a\":\"\u009b\u202e\u2028\udb40\udc41é\"}\n")))
                .isEqualTo("{\"result\":{  \"a\":\"\\u009b\\u202e\\u2028\\udb40\\udc41é\"} }");
    }

    @Test
    void invalidUtf8IsReturnedInHexadecimal() {
        assertThat(embed(Bytes.fromHex("22c0a222"))).isEqualTo("{\"resultHex\":\"22c0a222\"}");
    }

    @Test
    void inputLosesOnlyItsByteOrderMark() {
        assertThat(Payloads.requireJson(Bytes.utf8("\uFEFF{ \"a\": 1.10 }\r\n")))
                .isEqualTo(Bytes.utf8("{ \"a\": 1.10 }\r\n"));
        assertThatIllegalArgumentException()
                .isThrownBy(() -> Payloads.requireJson(Bytes.wrap("{}".getBytes(StandardCharsets.UTF_16))))
                .withMessageContaining("UTF-8");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> Payloads.requireJson(Bytes.utf8("[".repeat(100_000))))
                .withMessageContaining("nested too deeply");
    }

    /** Jackson's parser can read U+0130 as the digit 0, because it examines only the low byte. */
    @Test
    void escapeWithoutHexDigitsIsNotJson() {
        Bytes invalid = Bytes.utf8("\"\\" + "u004\u0130\"");
        Bytes escapedBackslash = Bytes.utf8("\"\\\\" + "u004\u0130\"");
        Format<String> format = Format.strictJson(String.class);
        assertThat(format.decode(Payloads.requireJson(escapedBackslash))).hasSize(6);
        assertAll(
                () -> assertThrows(IllegalArgumentException.class, () -> Payloads.requireJson(invalid)),
                () -> assertThrows(IllegalArgumentException.class, () -> format.decode(invalid)));
    }
}
