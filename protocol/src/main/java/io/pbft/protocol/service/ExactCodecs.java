package io.pbft.protocol.service;

import static io.pbft.protocol.service.JsonSchema.TYPE_FIELD;

import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.io.JsonStringEncoder;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.type.TypeFactory;
import io.pbft.protocol.service.ExactJsonFormat.Leaf;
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
    private static final Leaf NULL = new Leaf(JsonToken.VALUE_NULL, "null");
    private static final int TYPE_NAME_CHARS_MAX = 2_000;

    interface Reader {
        @Nullable
        Object read(Object node);
    }

    interface Writer {
        void write(@Nullable Object value, StringBuilder out, int depth);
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
            String location,
            boolean optional,
            @Nullable Object absent,
            Codec codec) {}

    /** The schemas of the records by name. */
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
            return new Codec(node -> null, (value, out, depth) -> out.append("null"), Map.of("type", "null"));
        } else if (raw == Optional.class) {
            return optional(type.containedTypeOrUnknown(0), location);
        } else if (raw == List.class || raw == Set.class) {
            return collection(type.getContentType(), raw == Set.class, "An element of " + location, location);
        } else if (raw == Map.class) {
            return map(type, location);
        } else if (raw.isSealed() && !raw.getName().startsWith("java.")) {
            Stream<JavaType> members = membersOf(raw).map(each -> types.constructSpecializedType(type, each, true));
            return union(raw.getSimpleName(), members.toList(), location);
        }
        Codec record = record(type, "", location);
        return new Codec(
                node -> record.reader().read(as(Map.class, node, location, "an object")),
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
        Reader reader = node -> {
            Leaf leaf = as(Leaf.class, node, location, scalar.description());
            JsonToken token = leaf.token();
            if (quoted
                    ? token != JsonToken.VALUE_STRING
                    : "boolean".equals(kind) ? !token.isBoolean() : !token.isNumeric()) {
                throw mustBe(location, scalar.description());
            }
            return parse(scalar, leaf.text(), location);
        };
        Writer writer = (value, out, depth) -> append(print(scalar, value, location), quoted, out);
        return new Codec(reader, writer, scalar.schema());
    }

    private static Object parse(ExactScalar scalar, String text, String location) {
        return scalar.parse(text).orElseThrow(() -> mustBe(location, scalar.description()));
    }

    /** Parses the text again, because a value that decoding rejects could be stored but never read. */
    private static String print(ExactScalar scalar, @Nullable Object value, String location) {
        String text = scalar.printer().apply(as(Object.class, value, location, "present"));
        parse(scalar, text, location);
        return text;
    }

    private Codec optional(JavaType type, String location) {
        supported(!type.hasRawClass(Optional.class), location + " is an Optional of an Optional. Use a single one.");
        Codec content = codec(type, location);
        return new Codec(
                node -> Optional.ofNullable(
                        node.equals(NULL) ? null : content.reader().read(node)),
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
            for (Object next : as(List.class, node, location, "an array")) {
                if (!all.add(element.reader().read(next))) {
                    throw mustBe(inside, "unique");
                }
            }
            return all;
        };
        Writer writer = (value, out, depth) -> {
            Collection<@Nullable Object> all = empty.get();
            for (Object next : as(Collection.class, value, location, "present")) {
                all.add(as(Object.class, next, inside, "present"));
            }
            open('[', out, depth);
            all.forEach(next -> element.writer().write(next, separate(out), depth + 1));
            out.append(']');
        };
        return new Codec(reader, writer, Map.of("type", "array", "items", element.schema(), "uniqueItems", set));
    }

    private Codec map(JavaType type, String location) {
        String inside = "A key of " + location;
        ExactScalar key = key(type.getKeyType(), inside);
        Codec element = codec(type.getContentType(), "An element of " + location);
        Reader reader = node -> {
            Map<?, ?> fields = as(Map.class, node, location, "an object");
            Map<Object, @Nullable Object> all = new TreeMap<>();
            fields.forEach((name, next) ->
                    all.put(parse(key, (String) name, inside), element.reader().read(next)));
            if (all.size() < fields.size()) {
                throw mustBe(inside, "unique");
            }
            return all;
        };
        Writer writer = (value, out, depth) -> {
            Map<?, ?> entries = as(Map.class, value, location, "present");
            Map<Object, Object> all = new TreeMap<>();
            entries.forEach((name, next) -> all.put(as(Object.class, name, inside, "present"), next));
            open('{', out, depth);
            all.forEach((name, next) -> element.writer().write(next, name(print(key, name, inside), out), depth + 1));
            out.append('}');
        };
        return new Codec(reader, writer, Map.of("type", "object", "additionalProperties", element.schema()));
    }

    /** Returns the codec for several records, which the field {@code "type"} distinguishes. */
    Codec union(String name, List<JavaType> members, String location) {
        Map<String, Codec> byName = new TreeMap<>();
        Map<String, Object> references = new TreeMap<>();
        for (JavaType member : members) {
            String tag = member.getRawClass().getSimpleName();
            Codec codec = record(member, name, tag);
            supported(byName.put(tag, codec) == null, "Two types of " + name + " are named " + tag + ". Rename one.");
            references.put(tag, codec.schema().get("$ref"));
        }
        Reader reader = node -> {
            Object field = as(Map.class, node, location, "an object").get(TYPE_FIELD);
            String tag = field instanceof Leaf leaf && leaf.token() == JsonToken.VALUE_STRING ? leaf.text() : null;
            Codec member = tag == null ? null : byName.get(tag);
            if (member == null) {
                throw new Mismatch(location + JsonSchema.describeWrongType(tag, byName.keySet()));
            }
            return member.reader().read(node);
        };
        Writer writer = (value, out, depth) -> {
            Codec member = byName.get(
                    as(Object.class, value, location, "present").getClass().getSimpleName());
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
        String name = type.getRawClass().getSimpleName();
        Map<String, Field> fields = new LinkedHashMap<>();
        Map<String, Object> properties = new LinkedHashMap<>();
        List<String> required = new ArrayList<>();
        Writer writer = (value, out, depth) -> {
            open('{', out, depth);
            if (!union.isEmpty()) {
                append(name, true, name(TYPE_FIELD, out));
            }
            fields.forEach((key, field) -> {
                Object component = access.get(value, field.index());
                if (!field.optional() || !(component == null || component.equals(field.absent()))) {
                    field.codec().writer().write(component, name(key, out), depth + 1);
                }
            });
            out.append('}');
        };
        String reference =
                define(union + name, Map.of("type", "object", "properties", properties, "required", required));
        Reader reader = node -> access.create(components((Map<?, ?>) node, name, fields));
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
            fields.put(component.getName(), new Field(fields.size(), inside, optional, absent, content));
            supported(
                    properties.put(component.getName(), content.schema()) == null,
                    inside + " collides with the field that names the record. Rename it.");
            required.addAll(optional ? List.of() : List.of(component.getName()));
        }
        return codec;
    }

    /** Reads the fields in the order of the input, so that a streaming decoder could report the same fault. */
    private @Nullable Object[] components(Map<?, ?> node, String name, Map<String, Field> fields) {
        @Nullable
        Object[] components = fields.values().stream().map(Field::absent).toArray();
        node.forEach((key, value) -> {
            Field field = fields.get(key);
            if (field != null && !(field.optional() && value.equals(NULL))) {
                components[field.index()] = field.codec().reader().read(value);
            } else if (field == null
                    && !tolerant
                    && !(key.equals(TYPE_FIELD) && value.equals(new Leaf(JsonToken.VALUE_STRING, name)))) {
                throw new Mismatch(name + JsonSchema.describeWrongField((String) key, fields.keySet()));
            }
        });
        fields.forEach((key, field) -> {
            if (!field.optional() && !node.containsKey(key)) {
                throw new Mismatch(field.location() + " is missing.");
            }
        });
        return components;
    }

    private String define(String name, Object schema) {
        String base = name.replaceAll("\\W", "_");
        String unique = base;
        for (int number = 2; definitions.putIfAbsent(unique, schema) != null; number++) {
            unique = base + number;
        }
        return "#/components/schemas/" + unique;
    }

    private static void open(char bracket, StringBuilder out, int depth) {
        if (depth >= EvolvingJsonFormat.DEPTH_MAX) {
            throw new Mismatch("It has more than " + EvolvingJsonFormat.DEPTH_MAX + " levels.");
        }
        out.append(bracket);
    }

    private static StringBuilder separate(StringBuilder out) {
        char last = out.charAt(out.length() - 1);
        return last == '[' || last == '{' ? out : out.append(',');
    }

    private static StringBuilder name(String name, StringBuilder out) {
        append(name, true, separate(out));
        return out.append(':');
    }

    private static void append(String text, boolean quoted, StringBuilder out) {
        JsonStringEncoder.getInstance().quoteAsString(text, out.append(quoted ? "\"" : ""));
        out.append(quoted ? "\"" : "");
    }

    private static <T> T as(Class<T> type, @Nullable Object value, String location, String expected) {
        if (value == null) {
            throw new Mismatch(location + " is null. Use an Optional, or annotate a component with @Nullable.");
        } else if (!type.isInstance(value)) {
            throw mustBe(location, expected);
        }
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
