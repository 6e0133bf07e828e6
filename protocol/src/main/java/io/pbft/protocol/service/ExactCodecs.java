package io.pbft.protocol.service;

import static io.pbft.protocol.service.JsonSchema.TYPE_FIELD;
import static io.pbft.protocol.service.NestedTypes.simpleName;

import com.fasterxml.jackson.core.io.JsonStringEncoder;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.type.TypeFactory;
import io.pbft.protocol.service.ParsedJson.Kind;
import io.pbft.protocol.service.rules.FormatMeter;
import java.lang.reflect.RecordComponent;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Derives the reader, the writer and the OpenAPI schema of a type for {@link ExactJsonFormat}, in one place so that they
 * agree. The messages and the order of the checks are replicated, so they must never change.
 */
final class ExactCodecs {
    private static final int TYPE_NAME_CHARS_MAX = 2_000;

    interface Reader {
        @Nullable
        Object read(ParsedJson node);
    }

    interface Writer {
        void write(@Nullable Object value, BoundedEncoding out, int depth);
    }

    record Codec(Reader reader, Writer writer, Map<String, Object> schema) {}

    /** Distinguishes the format's own messages from those of a record's constructor. */
    static final class Mismatch extends RuntimeException {
        Mismatch(String reason) {
            super(reason);
        }
    }

    private record Field(
            int index,
            String name,
            String label,
            String location,
            boolean optional,
            @Nullable Object absent,
            Codec codec) {}

    /** The schemas of the records, with the keys of {@link TypedOperations.Schemas#definitions}. */
    final Map<String, Object> definitions = new TreeMap<>();

    private final TypeFactory types = RecordAccess.newTypeFactory();
    private final Map<List<Object>, Codec> records = new HashMap<>();
    private final boolean tolerant;

    ExactCodecs(boolean tolerant) {
        this.tolerant = tolerant;
    }

    /** The location, such as {@code Transfer.to}, appears in messages. */
    Codec codec(JavaType type, String location) {
        Class<?> raw = type.getRawClass();
        supported(type.toCanonical().length() < TYPE_NAME_CHARS_MAX, location + " nests its type arguments endlessly.");
        Optional<ExactScalar> scalar = ExactScalar.of(raw);
        if (scalar.isPresent()) {
            return scalar(scalar.get(), location);
        } else if (raw == Void.class) {
            // Go has no type whose only value is null.
            Map<String, Object> schema = Map.of("type", List.of("string", "null"), "description", "Always null.");
            return new Codec(node -> null, (value, out, depth) -> out.append("null"), schema);
        } else if (raw == Optional.class) {
            return optional(type.containedTypeOrUnknown(0), location);
        } else if (raw == List.class || raw == Set.class) {
            return collection(type.getContentType(), raw == Set.class, "An element of " + location, location);
        } else if (raw == Map.class) {
            return map(type, location);
        } else if (raw.isSealed() && !raw.getName().startsWith("java.")) {
            Stream<JavaType> members = membersOf(raw).map(each -> types.constructSpecializedType(type, each, true));
            return union(simpleName(raw), members.toList(), location);
        }
        Codec record = record(type, "", location);
        return new Codec(
                node -> record.reader().read(object(node, location)),
                (value, out, depth) -> record.writer().write(as(raw, value, location, "present"), out, depth),
                record.schema());
    }

    static Stream<Class<?>> membersOf(Class<?> type) {
        return type.isSealed() && !type.isEnum()
                ? Stream.of(type.getPermittedSubclasses())
                        .flatMap(ExactCodecs::membersOf)
                        .distinct()
                        .sorted(RecordAccess.BY_NAME)
                : Stream.of(type);
    }

    private static Codec scalar(ExactScalar scalar, String location) {
        Object kind = scalar.schema().get("type");
        boolean quoted = "string".equals(kind);
        // The parser has already checked the surrogates.
        boolean isString = ExactScalar.of(String.class).equals(Optional.of(scalar));
        boolean isInteger = ExactScalar.of(Integer.class).equals(Optional.of(scalar));
        boolean isLong = ExactScalar.of(Long.class).equals(Optional.of(scalar));
        Kind expected = quoted ? Kind.STRING : "boolean".equals(kind) ? Kind.BOOLEAN : Kind.OTHER_NUMBER;
        Reader reader = node -> {
            boolean isShortWhole = node.kind == Kind.SHORT_WHOLE;
            // The grammar accepts every such number, and these two types cost no steps.
            long whole = isShortWhole ? node.longValue() : 0;
            if (isShortWhole && isLong) {
                return Long.valueOf(whole);
            } else if (isShortWhole && isInteger && whole == (int) whole) {
                return Integer.valueOf((int) whole);
            }
            require((isShortWhole ? Kind.OTHER_NUMBER : node.kind) == expected, location, scalar.description());
            return isString ? node.text() : parse(scalar, node.text(), location);
        };
        Writer writer = (value, out, depth) -> {
            out.reserveFor(value);
            append(isLong && value instanceof Long ? value.toString() : print(scalar, value, location), quoted, out);
        };
        return new Codec(reader, writer, scalar.schema());
    }

    private static Object parse(ExactScalar scalar, String text, String location) {
        Object value = scalar.parse(text).orElseThrow(() -> mustBe(location, scalar.description()));
        FormatMeter.chargeScalar(value);
        return value;
    }

    /** Parses the text again, because a value that decoding rejects could be stored but never read. */
    private static String print(ExactScalar scalar, @Nullable Object value, String location) {
        FormatMeter.chargeScalar(value);
        String text = scalar.printer().apply(as(Object.class, value, location, "present"));
        parse(scalar, text, location);
        return text;
    }

    private Codec optional(JavaType type, String location) {
        supported(!type.hasRawClass(Optional.class), location + " is an Optional of an Optional. Use a single one.");
        Codec content = codec(type, location);
        return new Codec(
                node -> Optional.ofNullable(
                        node.kind == Kind.NULL ? null : content.reader().read(node)),
                (value, out, depth) -> {
                    Optional<?> optional = as(Optional.class, value, location, "present");
                    optional.ifPresentOrElse(
                            present -> content.writer().write(present, out, depth), () -> out.append("null"));
                },
                Map.of("oneOf", List.of(content.schema(), Map.of("type", "null"))));
    }

    /** Sets and maps are sorted trees, because a client could fill a hash table with collisions. */
    private static ExactScalar key(JavaType type, String location) {
        List<Class<?>> inexact = List.of(Boolean.class, Double.class, Float.class, BigDecimal.class);
        return ExactScalar.of(type.getRawClass())
                .filter(scalar -> type.isTypeOrSubTypeOf(Comparable.class) && !inexact.contains(type.getRawClass()))
                .orElseThrow(() -> unsupported(
                        location + " must be a string, a whole number, an enum, a UUID, a time or Bytes. Use a List."));
    }

    private Codec collection(JavaType type, boolean set, String inside, String location) {
        Codec element = set ? scalar(key(type, inside), inside) : codec(type, inside);
        Supplier<Collection<@Nullable Object>> empty = set ? TreeSet::new : ArrayList::new;
        Reader reader = node -> {
            Collection<@Nullable Object> all = empty.get();
            require(node.kind == Kind.ARRAY, location, "an array");
            for (ParsedJson next = node.first; next != null; next = next.next) {
                require(all.add(element.reader().read(next)), inside, "unique");
            }
            HashCollisions.chargeAll(all);
            return all;
        };
        Writer writer = (value, out, depth) -> {
            out.reserveFor(value);
            Collection<@Nullable Object> all = empty.get();
            for (Object next : as(Collection.class, value, location, "present")) {
                FormatMeter.charge(FormatMeter.ELEMENT_STEPS);
                all.add(as(Object.class, next, inside, "present"));
            }
            open('[', out, depth);
            all.forEach(next -> element.writer().write(next, separate(out), depth + 1));
            out.append("]");
        };
        return new Codec(reader, writer, Map.of("type", "array", "items", element.schema(), "uniqueItems", set));
    }

    private Codec map(JavaType type, String location) {
        String inside = "A key of " + location;
        ExactScalar key = key(type.getKeyType(), inside);
        Codec element = codec(type.getContentType(), "An element of " + location);
        Reader reader = node -> {
            Map<Object, @Nullable Object> all = new TreeMap<>();
            int count = 0;
            for (ParsedJson next = object(node, location).first; next != null; next = next.next, count++) {
                all.put(parse(key, next.name().text(), inside), element.reader().read(next));
            }
            require(all.size() == count, inside, "unique");
            HashCollisions.chargeAll(all.keySet());
            return all;
        };
        Writer writer = (value, out, depth) -> {
            out.reserveFor(value);
            Map<?, ?> entries = as(Map.class, value, location, "present");
            Map<Object, Object> all = new TreeMap<>();
            entries.forEach((name, next) -> {
                FormatMeter.charge(2L * FormatMeter.ELEMENT_STEPS);
                all.put(as(Object.class, name, inside, "present"), next);
            });
            open('{', out, depth);
            all.forEach((name, next) -> element.writer().write(next, name(print(key, name, inside), out), depth + 1));
            out.append("}");
        };
        Map<String, Object> schema = new TreeMap<>(Map.of("type", "object", "additionalProperties", element.schema()));
        if (!type.getKeyType().hasRawClass(String.class)) {
            boolean quoted = "string".equals(key.schema().get("type"));
            schema.put("propertyNames", quoted ? key.schema() : Map.of("pattern", "^(0|-?[1-9][0-9]*)$"));
        }
        return new Codec(reader, writer, schema);
    }

    /** Returns the codec for several records, which the field {@code "type"} distinguishes. */
    Codec union(String name, List<JavaType> members, String location) {
        Map<String, Codec> byName = new TreeMap<>();
        Map<String, Object> references = new TreeMap<>();
        for (JavaType member : members) {
            String tag = simpleName(member.getRawClass());
            Codec codec = record(member, name, tag);
            supported(byName.put(tag, codec) == null, "Two types of " + name + " are named " + tag + ". Rename one.");
            references.put(tag, codec.schema().get("$ref"));
        }
        Reader reader = node -> {
            String tag = stringOf(object(node, location).member(TYPE_FIELD));
            Codec member = tag == null ? null : byName.get(tag);
            if (member == null) {
                throw new Mismatch(location + JsonSchema.describeWrongType(tag, byName.keySet()));
            }
            return member.reader().read(node);
        };
        Writer writer = (value, out, depth) -> {
            Codec member = byName.get(
                    simpleName(as(Object.class, value, location, "present").getClass()));
            as(Codec.class, member, location, "one of its types").writer().write(value, out, depth);
        };
        List<?> schemas = byName.values().stream().map(Codec::schema).toList();
        Object discriminator = Map.of("propertyName", TYPE_FIELD, "mapping", references);
        return new Codec(reader, writer, Map.of("oneOf", schemas, "discriminator", discriminator));
    }

    /** The union is the name of the sealed interface at this position, or empty if the record needs no "type". */
    private Codec record(JavaType type, String union, String location) {
        Codec known = records.get(List.of(type, union));
        if (known != null) {
            return known;
        }
        RecordAccess access = new RecordAccess(type.getRawClass(), location);
        String name = simpleName(type.getRawClass());
        List<Field> fields = new ArrayList<>();
        Map<String, Field> byName = new LinkedHashMap<>();
        Map<String, Object> properties = new LinkedHashMap<>();
        List<String> required = new ArrayList<>();
        String tag = union.isEmpty() ? "" : quote(TYPE_FIELD) + ":" + quote(name);
        Writer writer = (value, out, depth) -> {
            open('{', out, depth);
            out.append(tag);
            FormatMeter.charge((long) FormatMeter.FIELD_STEPS * fields.size());
            for (Field field : fields) {
                Object component = access.get(value, field.index());
                if (!field.optional() || !(component == null || component.equals(field.absent()))) {
                    field.codec().writer().write(component, separate(out).append(field.label()), depth + 1);
                }
            }
            out.append("}");
        };
        String reference = "#" + union + ";" + type.toCanonical() + (tolerant ? ";" : ";Input");
        Object schema = Map.of(
                "type", "object", "properties", properties, "required", required, "additionalProperties", tolerant);
        definitions.put(reference, schema);
        Reader reader = node -> access.create(components(node, name, fields, byName));
        Codec codec = new Codec(reader, writer, Map.of("$ref", reference));
        records.put(List.of(type, union), codec); // before the components, because a record may contain itself
        if (!union.isEmpty()) {
            properties.put(TYPE_FIELD, Map.of("type", "string", "enum", List.of(name)));
            required.add(TYPE_FIELD);
        }
        for (RecordComponent component : access.components) {
            String inside = name + "." + component.getName();
            Codec content = codec(types.resolveMemberType(component.getGenericType(), type.getBindings()), inside);
            boolean optional = access.isOptional(component);
            Object absent = component.getType() == Optional.class ? Optional.empty() : null;
            String label = quote(component.getName()) + ":";
            Field field = new Field(fields.size(), component.getName(), label, inside, optional, absent, content);
            fields.add(field);
            byName.put(field.name(), field);
            supported(
                    properties.put(component.getName(), content.schema()) == null,
                    inside + " collides with the field that names the record. Rename it.");
            required.addAll(optional ? List.of() : List.of(component.getName()));
        }
        return codec;
    }

    /** Reads the fields in the order of the input, so that a streaming decoder could report the same fault. */
    private @Nullable Object[] components(ParsedJson node, String name, List<Field> fields, Map<String, Field> byName) {
        FormatMeter.charge((long) FormatMeter.FIELD_STEPS * fields.size());
        @Nullable Object[] components = new Object[fields.size()];
        int expected = 0;
        for (ParsedJson value = node.first; value != null; value = value.next) {
            // The writer emits the fields in their declared order, so most need no lookup.
            Field field = expected < fields.size()
                            && value.name().isAscii(fields.get(expected).name())
                    ? fields.get(expected)
                    : byName.get(value.name().text());
            expected = field == null ? expected : field.index() + 1;
            if (field != null && !(field.optional() && value.kind == Kind.NULL)) {
                components[field.index()] = field.codec().reader().read(value);
            } else if (field == null
                    && !tolerant
                    && !(value.name().isAscii(TYPE_FIELD) && name.equals(stringOf(value)))) {
                throw new Mismatch(
                        name + JsonSchema.describeWrongField(value.name().text(), byName.keySet()));
            }
        }
        for (int i = 0; i < components.length; i++) {
            if (components[i] == null) {
                Field field = fields.get(i);
                if (!field.optional() && node.member(field.name()) == null) {
                    throw new Mismatch(field.location() + " is missing.");
                }
                components[i] = field.absent();
            }
        }
        return components;
    }

    private static void open(char bracket, BoundedEncoding out, int depth) {
        if (depth >= JsonTree.DEPTH_MAX) {
            throw new Mismatch("It has more than " + JsonTree.DEPTH_MAX + " levels.");
        }
        out.append(bracket);
    }

    private static BoundedEncoding separate(BoundedEncoding out) {
        char last = out.last();
        return last == '[' || last == '{' ? out : out.append(',');
    }

    private static BoundedEncoding name(String name, BoundedEncoding out) {
        return append(name, true, separate(out)).append(':');
    }

    private static BoundedEncoding append(String text, boolean quoted, BoundedEncoding out) {
        out.reserve(text.length());
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if (c < ' ' || c == '"' || c == '\\') {
                return out.append(quote(text));
            }
        }
        return quoted ? out.append('"').append(text).append('"') : out.append(text);
    }

    private static String quote(String text) {
        return '"' + new String(JsonStringEncoder.getInstance().quoteAsString(text)) + '"';
    }

    private static @Nullable String stringOf(@Nullable ParsedJson node) {
        return node != null && node.kind == Kind.STRING ? node.text() : null;
    }

    private static ParsedJson object(ParsedJson node, String location) {
        require(node.kind == Kind.OBJECT, location, "an object");
        return node;
    }

    private static void require(boolean valid, String location, String expected) {
        if (!valid) {
            throw mustBe(location, expected);
        }
    }

    private static <T> T as(Class<T> type, @Nullable Object value, String location, String expected) {
        if (value == null) {
            throw new Mismatch(location + " is null. Use an Optional, or annotate a component with @Nullable.");
        }
        require(type.isInstance(value), location, expected);
        return type.cast(value);
    }

    private static Mismatch mustBe(String location, String expected) {
        return new Mismatch(location + " must be " + expected + ".");
    }

    static void supported(boolean condition, String reason) {
        if (!condition) {
            throw unsupported(reason);
        }
    }

    private static IllegalArgumentException unsupported(String reason) {
        return new IllegalArgumentException("Cannot create a JSON format. " + reason);
    }
}
