package io.pbft.protocol.service;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.crypto.Bytes;
import java.lang.invoke.MethodType;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The JSON values that {@link JsonSchema} accepts for a type without components, and their replicated description. */
record JsonScalar(String description, Predicate<JsonNode> accepts) {
    private static final List<String> NOT_FINITE = List.of("NaN", "Infinity", "-Infinity");
    static final Pattern UUID_TEXT = Pattern.compile("\\p{XDigit}{8}(-\\p{XDigit}{4}){3}-\\p{XDigit}{12}");

    private static final JsonScalar FLOATING =
            new JsonScalar("a number", node -> node.isNumber() || NOT_FINITE.contains(node.asText()));

    /** Jackson reads a byte array only with padding. */
    private static final JsonScalar BASE64 = text(
            "a string in Base64 with padding", text -> text.length() % 4 == 0 && JsonValues.parses(Bytes.class, text));

    private static final Map<Class<?>, JsonScalar> BY_TYPE = Map.ofEntries(
            Map.entry(String.class, text("a string", text -> true)),
            Map.entry(char[].class, text("a string", text -> true)),
            Map.entry(Character.class, text("a string of one character", text -> text.length() == 1)),
            Map.entry(UUID.class, text("a UUID", UUID_TEXT.asMatchPredicate())),
            Map.entry(Bytes.class, BASE64),
            Map.entry(byte[].class, BASE64),
            Map.entry(Boolean.class, new JsonScalar("true or false", JsonNode::isBoolean)),
            Map.entry(Byte.class, integer(Byte.SIZE)),
            Map.entry(Short.class, integer(Short.SIZE)),
            Map.entry(Integer.class, integer(Integer.SIZE)),
            Map.entry(Long.class, integer(Long.SIZE)),
            Map.entry(BigInteger.class, new JsonScalar("a whole number", JsonNode::isIntegralNumber)),
            Map.entry(BigDecimal.class, new JsonScalar("a number", JsonNode::isNumber)),
            Map.entry(Float.class, FLOATING),
            Map.entry(Double.class, FLOATING));

    static Optional<JsonScalar> of(Class<?> type) {
        if (type.isEnum()) {
            List<String> names = Stream.of(type.getEnumConstants())
                    .map(constant -> ((Enum<?>) constant).name())
                    .toList();
            return Optional.of(text("one of " + String.join(", ", names), names::contains));
        }
        JsonScalar known = BY_TYPE.get(MethodType.methodType(type).wrap().returnType());
        if (known == null && JsonValues.isEncodedAsString(type)) {
            return Optional.of(text("an ISO 8601 " + type.getSimpleName(), text -> JsonValues.parses(type, text)));
        }
        return Optional.ofNullable(known);
    }

    private static JsonScalar text(String description, Predicate<String> valid) {
        return new JsonScalar(description, node -> node.isTextual() && valid.test(node.textValue()));
    }

    private static JsonScalar integer(int bits) {
        return new JsonScalar(
                "a whole number that fits in " + bits + " bits",
                node -> node.isIntegralNumber() && node.bigIntegerValue().bitLength() < bits);
    }
}
