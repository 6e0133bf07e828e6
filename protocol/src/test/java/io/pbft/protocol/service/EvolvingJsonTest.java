package io.pbft.protocol.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import com.fasterxml.jackson.annotation.JacksonAnnotationsInside;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.annotation.JsonDeserialize;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.DayOfWeek;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** The expected JSON and the messages in these tests are replicated and must never change. */
@SuppressWarnings("SameNameButDifferent") // Two versions of a service use the same names.
class EvolvingJsonTest {
    private static final String SYNTAX = "one JSON value in UTF-8, with no repeated field, at most 128 levels, and"
            + " numbers of at most 500 characters whose exponent has at most 3 digits.";

    interface V1 {
        enum Speed {
            SLOW,
            FAST
        }

        record Party(String name) {}

        sealed interface Op {}

        record Transfer(long amount, Party to, Speed speed) implements Op {}

        record Count() implements Op {}
    }

    interface V2 {
        enum Speed {
            SLOW,
            FAST,
            INSTANT
        }

        record Party(String name, @Nullable List<String> aliases) {}

        sealed interface Op {}

        record Transfer(Optional<Instant> until, long amount, Party to, Speed speed) implements Op {}

        record Count(Optional<String> owner) implements Op {}

        record Freeze() implements Op {}
    }

    private static final Format<V1.Op> OLD = Format.strictJson(V1.Op.class);
    private static final Format<V1.Op> OLD_CLIENT = Format.tolerantJson(V1.Op.class);
    private static final Format<V2.Op> NEW = Format.strictJson(V2.Op.class);
    private static final V1.Op TRANSFER = new V1.Transfer(5, new V1.Party("b"), V1.Speed.FAST);
    private static final String TRANSFER_JSON = "{'type':'Transfer','amount':5,'to':{'name':'b'},'speed':'FAST'}";
    private static final V2.Op WITH_NEW_FIELDS =
            new V2.Transfer(Optional.of(Instant.EPOCH), 5, new V2.Party("b", List.of("c")), V2.Speed.FAST);

    private static Bytes json(String text) {
        return Bytes.utf8(text.replace('\'', '"'));
    }

    private static void assertInvalid(Format<?> format, Bytes input, String message) {
        assertThatIllegalArgumentException()
                .as(input.toUtf8())
                .isThrownBy(() -> format.decode(input))
                .withMessage(message);
    }

    private static void assertInvalidTransfer(String from, String to, String reason) {
        assertInvalid(OLD, json(TRANSFER_JSON.replace(from, to)), "Cannot decode Op. " + reason);
    }

    @Test
    void newVersionReadsOldBytesAndWritesThemUnchanged() {
        assertThat(OLD.encode(TRANSFER)).isEqualTo(json(TRANSFER_JSON));
        V2.Op read = NEW.decode(json(TRANSFER_JSON));
        assertThat(read).isEqualTo(new V2.Transfer(Optional.empty(), 5, new V2.Party("b", null), V2.Speed.FAST));
        assertThat(NEW.encode(read)).isEqualTo(json(TRANSFER_JSON));
        assertThat(NEW.encode(NEW.decode(json("{'owner':null,'type':'Count'}"))))
                .isEqualTo(json("{'type':'Count'}"));
    }

    @Test
    void oldClientSkipsNewFieldsAtAnyDepth() {
        Bytes bytes = Format.tolerantJson(V2.Op.class).encode(WITH_NEW_FIELDS);
        assertThat(bytes)
                .isEqualTo(json("{'type':'Transfer','until':'1970-01-01T00:00:00Z','amount':5,"
                        + "'to':{'name':'b','aliases':['c']},'speed':'FAST'}"));
        assertThat(NEW.decode(bytes)).isEqualTo(WITH_NEW_FIELDS);
        assertThat(OLD_CLIENT.decode(bytes)).isEqualTo(TRANSFER);
        assertThat(OLD_CLIENT.decode(json("{'type':'Count','owner':'a'}"))).isEqualTo(new V1.Count());
    }

    @Test
    void oldVersionRejectsNewFields() {
        assertInvalid(
                OLD,
                NEW.encode(WITH_NEW_FIELDS),
                "Cannot decode Op. Transfer has no field \"until\". Its fields are: amount, to, speed.");
        assertInvalid(
                OLD,
                NEW.encode(new V2.Count(Optional.of("a"))),
                "Cannot decode Op. Count has no field \"owner\". Its fields are: none.");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> Service.of(OLD_CLIENT, OLD_CLIENT))
                .withMessageEndingWith("Use Format.strictJson.");
    }

    @Test
    void newSubtypesAndConstantsFailInBothFormats() {
        for (Format<V1.Op> format : List.of(OLD, OLD_CLIENT)) {
            assertInvalid(
                    format,
                    NEW.encode(new V2.Freeze()),
                    "Cannot decode Op. Op has the unknown type \"Freeze\". Its types are: Count, Transfer.");
            assertInvalid(
                    format,
                    NEW.encode(new V2.Transfer(Optional.empty(), 5, new V2.Party("b", null), V2.Speed.INSTANT)),
                    "Cannot decode Op. Transfer.speed must be one of SLOW, FAST.");
        }
    }

    @Test
    void acceptsHandWrittenJson() {
        String text =
                "\uFEFF {\r\n\t'speed' : 'FAST', 'to': {'n\\u0061me': 'b'},\r\n 'amount': 5, 'type': 'Transfer' }\r\n";
        assertThat(OLD.decode(json(text))).isEqualTo(TRANSFER);
    }

    /** A byte order mark changes no result, but disables the shortcut for plain input. */
    @Test
    void plainInputHasTheSameResultAsFullyCheckedInput() {
        List<String> pieces = Stream.concat(
                        Stream.of("1 - + . e E 1e 1E- 999 1000 , ' [ ] } \\u \0 ,'x':1".split(" ")),
                        Stream.of("1".repeat(166), "1".repeat(335), "[".repeat(128) + "]".repeat(128)))
                .toList();
        for (String first : pieces) {
            for (String second : pieces) {
                for (String third : pieces) {
                    String text = "{'type':'Count','x':" + first + second + third + "}";
                    assertThat(decodeOrExplain(text)).as(text).isEqualTo(decodeOrExplain("\uFEFF" + text));
                }
            }
        }
    }

    private static Object decodeOrExplain(String text) {
        try {
            return OLD_CLIENT.decode(json(text));
        } catch (IllegalArgumentException e) {
            return e.getMessage();
        }
    }

    @Test
    void namesTheFaultyFieldAndConvertsNothing() {
        assertInvalidTransfer("name", "nmae", "Party has no field \"nmae\". Its fields are: name.");
        assertInvalidTransfer("'name'", "'type'", "Party has no field \"type\". Its fields are: name.");
        assertInvalidTransfer("'amount':5,", "", "Transfer.amount is missing.");
        for (String amount : List.of("'5'", "5.0", "5e0", "null", "9223372036854775808", "[5]")) {
            assertInvalidTransfer("5", amount, "Transfer.amount must be a whole number that fits in 64 bits.");
        }
        assertInvalidTransfer("'b'", "7", "Party.name must be a string.");
        assertInvalidTransfer("{'name':'b'}", "null", "Transfer.to must be an object.");
        assertInvalidTransfer("'FAST'", "1", "Transfer.speed must be one of SLOW, FAST.");
        assertInvalidTransfer(
                "'type':'Transfer',", "", "Op needs a string in the field \"type\". Its types are: Count, Transfer.");
        for (String whole : List.of("", "null", "['Count',{}]")) {
            assertInvalidTransfer(TRANSFER_JSON, whole, "Op must be an object.");
        }
    }

    @Test
    void escapesAndShortensTheTextOfAClient() {
        assertInvalidTransfer(
                "name",
                "\\u001b\\u202e\\\"" + "x".repeat(100_000),
                "Party has no field \"\\u001b\\u202e\\u0022" + "x".repeat(37)
                        + "\" (shortened). Its fields are: name.");
    }

    record Chain(Optional<Chain> next) {}

    @Test
    void rejectsMalformedInputAndValuesBeyondTheLimits() {
        String syntax = "The input must be " + SYNTAX;
        for (String amount :
                List.of("5,'amount':6", "5,", "05", "5".repeat(501), "0e2147483648", "[".repeat(100_000))) {
            assertInvalidTransfer("5", amount, syntax);
        }
        assertInvalidTransfer("'FAST'}", "'FAST'}{}", syntax);
        String text = TRANSFER_JSON.replace('\'', '"').replace('b', 'é');
        assertInvalid(OLD, Bytes.wrap(text.getBytes(StandardCharsets.ISO_8859_1)), "Cannot decode Op. " + syntax);
        assertInvalid(OLD, Bytes.wrap(text.getBytes(StandardCharsets.UTF_16LE)), "Cannot decode Op. " + syntax);

        Format<Chain> format = Format.strictJson(Chain.class);
        Chain deepest = format.decode(json("{'next':".repeat(127) + "{}" + "}".repeat(127)));
        assertThat(format.decode(format.encode(deepest))).isEqualTo(deepest);
        assertThatIllegalArgumentException()
                .isThrownBy(() -> format.encode(new Chain(Optional.of(deepest))))
                .withMessage("Cannot encode Chain. The output must be " + SYNTAX);
    }

    record Values(
            BigDecimal price,
            BigInteger big,
            UUID id,
            char letter,
            byte small,
            List<Double> doubles,
            float single,
            Map<Integer, Boolean> flags,
            Map<DayOfWeek, Bytes> days,
            Set<V1.Op> operations,
            V1.Count count,
            List<String> sparse,
            CanonicalJsonTest.Lookup generic) {}

    private static final Values VALUES = new Values(
            new BigDecimal("0.12345678901234567890"),
            BigInteger.TEN.pow(30),
            new UUID(1, 2),
            'é',
            (byte) -128,
            List.of(Double.valueOf("2e23"), -0.0, Double.NaN, Double.NEGATIVE_INFINITY),
            0.1f,
            Map.of(-1, true),
            Map.of(DayOfWeek.MONDAY, Bytes.utf8("k")),
            Set.of(TRANSFER, new V1.Count()),
            new V1.Count(),
            Arrays.asList("\uD83D\uDE00", null),
            new CanonicalJsonTest.Lookup(new CanonicalJsonTest.Either.Some<>(Bytes.EMPTY)));

    @Test
    void writesAndReadsTheBytesOfCanonicalJson() {
        Bytes canonical = Format.canonicalJson(Values.class).encode(VALUES);
        Format<Values> format = Format.strictJson(Values.class);
        assertThat(format.encode(VALUES).toUtf8()).isEqualTo(canonical.toUtf8());
        assertThat(format.decode(canonical)).isEqualTo(VALUES);
        String[][] faults = {
            {"-128", "128", "Values.small must be a whole number that fits in 8 bits."},
            {"\"-1\"", "\"-01\"", "A key of Values.flags must be a whole number that fits in 32 bits."},
            {"aw==", "a*==", "An element of Values.days must be a string in Base64 with padding."},
            {"\"NaN\"", "\"1\"", "An element of Values.doubles must be a number."},
        };
        for (String[] fault : faults) {
            assertInvalid(
                    format,
                    Bytes.utf8(canonical.toUtf8().replace(fault[0], fault[1])),
                    "Cannot decode Values. " + fault[2]);
        }
    }

    record MovedUser(
            String name,

            @JsonInclude(JsonInclude.Include.ALWAYS) @Nullable
            String email,

            @JsonInclude(JsonInclude.Include.ALWAYS) Optional<Integer> age,
            Optional<String> phone) {}

    @Test
    void serviceMovesFromCanonicalJsonWithoutBreakingItsClients() {
        Format<CanonicalJsonTest.User> released = Format.canonicalJson(CanonicalJsonTest.User.class);
        Bytes bytes = released.encode(new CanonicalJsonTest.User("a", null, Optional.empty()));
        Format<MovedUser> moved = Format.strictJson(MovedUser.class);
        assertThat(moved.encode(moved.decode(bytes))).isEqualTo(bytes);
    }

    @Test
    void reportsTheMessagesOfConstructorsAndRequiredNulls() {
        Format<CanonicalJsonTest.User> format = Format.strictJson(CanonicalJsonTest.User.class);
        assertInvalid(format, json("{'name':''}"), "a name is required");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> format.encode(new CanonicalJsonTest.User(null, null, Optional.empty())))
                .withMessageStartingWith("Cannot encode User.name because it is null.");
    }

    static final class Verbatim extends JsonDeserializer<BigDecimal> {
        @Override
        public BigDecimal deserialize(JsonParser in, DeserializationContext context) throws IOException {
            return in.getCodec().readValue(in.getCodec().getFactory().createParser(in.getText()), BigDecimal.class);
        }
    }

    @Retention(RetentionPolicy.RUNTIME)
    @JacksonAnnotationsInside
    @JsonDeserialize(using = Verbatim.class)
    @interface Money {}

    interface Priced {
        @JsonDeserialize(using = Verbatim.class)
        BigDecimal price();
    }

    record Bundled(@Money BigDecimal price) {}

    record Inherited(BigDecimal price) implements Priced {}

    record OnParameter(BigDecimal price) {
        OnParameter(@JsonDeserialize(using = Verbatim.class) BigDecimal price) {
            this.price = price;
        }
    }

    /** Release 0.5.0 accepted annotations in these places, so running services may depend on them. */
    @Test
    void customDeserializerSeesTheOriginalInput() {
        Bytes input = json("{'price':1.10,'" + "x".repeat(60_000) + "':0}");
        BigDecimal price = new BigDecimal("1.10");
        for (Record expected : List.of(new Bundled(price), new Inherited(price), new OnParameter(price))) {
            assertThat(Format.tolerantJson(expected.getClass()).decode(input)).isEqualTo(expected);
        }
    }

    record Renamed(@JsonProperty("other") String name) {}

    record Hidden(String name, @JsonIgnore String secret) {}

    record Link(URI target) {}

    @Test
    void rejectsTypesThatItCannotCheck() {
        Map.<Class<?>, String>of(
                        Renamed.class, "Renamed uses @JsonProperty",
                        Hidden.class, "Hidden uses @JsonIgnore",
                        Link.class, "Link.target has the unsupported type java.net.URI",
                        CanonicalJsonTest.Shape.class, "Label.type collides")
                .forEach((type, reason) -> assertThatIllegalArgumentException()
                        .isThrownBy(() -> Format.strictJson(type))
                        .withMessageContaining(reason));
    }
}
