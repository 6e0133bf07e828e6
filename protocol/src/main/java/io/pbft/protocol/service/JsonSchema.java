package io.pbft.protocol.service;

import com.fasterxml.jackson.annotation.JacksonAnnotation;
import com.fasterxml.jackson.annotation.JacksonAnnotationsInside;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.BigIntegerNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import com.fasterxml.jackson.databind.type.TypeFactory;
import java.lang.annotation.Annotation;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Executable;
import java.lang.reflect.Method;
import java.lang.reflect.RecordComponent;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.Collection;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Checks JSON against a Java type for {@link EvolvingJsonFormat}. The messages and the order of the checks are
 * replicated, so they must never change. Thread-safe.
 */
final class JsonSchema {
    static final String TYPE_FIELD = "type";
    private static final int QUOTED_CHARS_MAX = 40;
    private static final Pattern INTEGER_KEY = Pattern.compile("0|-?[1-9][0-9]{0,499}");

    private final TypeFactory types = TypeFactory.defaultInstance();
    private final Class<?> root;
    private final Map<Class<?>, List<Class<?>>> sealedTypes;
    private final boolean tolerant;
    private final Map<JavaType, Consumer<JsonNode>> records = new HashMap<>();
    private final Consumer<JsonNode> rootRule;
    private boolean hasFloats;
    private boolean customized;

    /** A component of a record. Its location, such as {@code Transfer.to}, appears in messages. */
    private record Field(String location, boolean optional, Consumer<JsonNode> rule) {}

    JsonSchema(Class<?> root, Map<Class<?>, List<Class<?>>> sealedTypes, boolean tolerant) {
        this.root = root;
        this.sealedTypes = sealedTypes;
        this.tolerant = tolerant;
        this.rootRule = rule(types.constructType(root), root.getSimpleName());
    }

    /** Returns whether the type has one of Jackson's annotations that this class must accept, because 0.5.0 did. */
    boolean isCustomized() {
        return customized;
    }

    /** Also prepares the tree for binding. */
    void check(JsonNode value) {
        rootRule.accept(value);
    }

    private Consumer<JsonNode> rule(JavaType type, String location) {
        Class<?> raw = type.getRawClass();
        requireNoJacksonAnnotations(raw);
        if (raw == Optional.class) {
            return rule(type.containedTypeOrUnknown(0), location);
        }
        Optional<JsonScalar> scalar = JsonScalar.of(raw);
        if (scalar.isPresent() && !hasTypeField(raw)) {
            JsonScalar expected = scalar.get();
            hasFloats |= raw == float.class || raw == Float.class;
            return node -> require(expected.accepts().test(node), location, expected.description());
        }
        if (raw.isRecord() || sealedTypes.containsKey(raw)) {
            Consumer<JsonNode> content = hasTypeField(raw) ? subtypeRule(type, location) : recordRule(type);
            return node -> {
                require(node.isObject(), location, "an object");
                content.accept(node);
            };
        }
        if (type.isArrayType()
                || (type.isContainerType() && raw.getPackageName().startsWith("java."))) {
            return containerRule(type, location);
        }
        throw unsupported(location + " has the unsupported type " + raw.getName() + ". Use a record.");
    }

    private Consumer<JsonNode> containerRule(JavaType type, String location) {
        Consumer<JsonNode> element = rule(type.getContentType(), "An element of " + location);
        Consumer<String> key = type.isMapLikeType() ? keyRule(type.getKeyType(), "A key of " + location) : name -> {};
        return node -> {
            require(
                    type.isMapLikeType() ? node.isObject() : node.isArray(),
                    location,
                    type.isMapLikeType() ? "an object" : "an array");
            node.fieldNames().forEachRemaining(key);
            for (JsonNode value : node) {
                // Canonical JSON writes null elements, and its values must stay readable.
                if (!value.isNull() || type.getContentType().isPrimitive()) {
                    element.accept(value);
                }
            }
        };
    }

    private Consumer<String> keyRule(JavaType type, String location) {
        if (List.of(Boolean.class, Double.class, Float.class, BigDecimal.class).contains(type.getRawClass())) {
            throw unsupported(location + " must be a string, a whole number or an enum.");
        }
        Consumer<JsonNode> rule = rule(type, location);
        boolean numeric = type.isTypeOrSubTypeOf(Number.class);
        return name -> rule.accept(
                numeric && INTEGER_KEY.matcher(name).matches()
                        ? new BigIntegerNode(new BigInteger(name))
                        : new TextNode(name));
    }

    private boolean hasTypeField(Class<?> type) {
        return sealedTypes.keySet().stream().anyMatch(parent -> parent.isAssignableFrom(type));
    }

    private Consumer<JsonNode> subtypeRule(JavaType type, String location) {
        Map<String, Consumer<JsonNode>> subtypes = new TreeMap<>();
        for (Class<?> subtype : sealedTypes.getOrDefault(type.getRawClass(), List.of(type.getRawClass()))) {
            if (!subtype.isRecord()) {
                throw unsupported(subtype.getName() + " implements a sealed interface. Make it a record.");
            }
            subtypes.put(subtype.getSimpleName(), recordRule(types.constructSpecializedType(type, subtype, true)));
        }
        return node -> {
            JsonNode name = node.path(TYPE_FIELD);
            Consumer<JsonNode> subtype = name.isTextual() ? subtypes.get(name.textValue()) : null;
            if (subtype == null) {
                throw invalid(location + describeWrongType(name.textValue(), subtypes.keySet()));
            }
            subtype.accept(node);
            // Jackson would copy the fields before the type, again at each level. It rounds a copied float differently.
            if (!hasFloats && !node.fieldNames().next().equals(TYPE_FIELD)) {
                ObjectNode object = (ObjectNode) node;
                ObjectNode reordered = object.objectNode().set(TYPE_FIELD, name);
                reordered.setAll(object);
                object.removeAll().setAll(reordered);
            }
        };
    }

    private Consumer<JsonNode> recordRule(JavaType type) {
        Consumer<JsonNode> known = records.get(type);
        if (known != null) {
            return known;
        }
        Class<?> raw = type.getRawClass();
        requireNoJacksonAnnotations(raw);
        boolean typed = hasTypeField(raw);
        Map<String, Field> fields = new LinkedHashMap<>();
        Consumer<JsonNode> rule = node -> checkRecord(node, raw.getSimpleName(), typed, fields);
        records.put(type, rule); // before the components, because a record may contain itself
        for (RecordComponent component : raw.getRecordComponents()) {
            String location = raw.getSimpleName() + "." + component.getName();
            if (typed && component.getName().equals(TYPE_FIELD)) {
                throw unsupported(location + " collides with the field that names the record. Rename it.");
            }
            JavaType content = types.resolveMemberType(component.getGenericType(), type.getBindings());
            boolean optional = JsonRecords.isOptional(component);
            fields.put(component.getName(), new Field(location, optional, rule(content, location)));
        }
        return rule;
    }

    private void checkRecord(JsonNode node, String record, boolean typed, Map<String, Field> fields) {
        // Unknown fields come first, because a misspelled field is also a missing one.
        node.fieldNames().forEachRemaining(name -> {
            if (!tolerant && !fields.containsKey(name) && !(typed && name.equals(TYPE_FIELD))) {
                throw invalid(record + describeWrongField(name, fields.keySet()));
            }
        });
        fields.forEach((name, field) -> {
            JsonNode value = node.get(name);
            if (value == null && !field.optional()) {
                throw invalid(field.location() + " is missing.");
            }
            if (value != null && !(value.isNull() && field.optional())) {
                field.rule().accept(value);
            }
        });
    }

    /** Rejects annotations that would make Jackson read or write something other than this class checks. */
    private void requireNoJacksonAnnotations(Class<?> type) {
        findJacksonAnnotation(type).ifPresent(name -> {
            throw unsupported(type.getSimpleName() + " uses @" + name + ". Remove it, or use Format.canonicalJson.");
        });
        customized |= isCustomized(type);
    }

    /** Unlike {@link #findJacksonAnnotation}, also searches parameters, annotation bundles and all of each interface. */
    private static boolean isCustomized(Class<?> type) {
        if (type.getPackageName().startsWith("java.")) {
            return false;
        }
        return Stream.of(type.getInterfaces()).anyMatch(JsonSchema::isCustomized)
                || members(type).stream()
                        .flatMap(JsonSchema::annotationsWithParameters)
                        .map(Annotation::annotationType)
                        .filter(kind -> kind != JsonIgnore.class && kind != JsonInclude.class)
                        .anyMatch(kind -> kind.isAnnotationPresent(JacksonAnnotation.class)
                                || kind.isAnnotationPresent(JacksonAnnotationsInside.class));
    }

    private static Stream<Annotation> annotationsWithParameters(AnnotatedElement member) {
        Stream<Annotation[]> parameters =
                member instanceof Executable code ? Stream.of(code.getParameterAnnotations()) : Stream.empty();
        return Stream.concat(Stream.of(member.getAnnotations()), parameters.flatMap(Stream::of));
    }

    private static List<AnnotatedElement> members(Class<?> type) {
        return Stream.<AnnotatedElement[]>of(
                        new AnnotatedElement[] {type},
                        type.getInterfaces(),
                        type.getDeclaredFields(),
                        type.getDeclaredConstructors(),
                        type.getDeclaredMethods())
                .flatMap(Stream::of)
                .toList();
    }

    static Optional<String> findJacksonAnnotation(Class<?> type) {
        if (type.getPackageName().startsWith("java.")) {
            return Optional.empty();
        }
        for (AnnotatedElement member : members(type)) {
            for (Annotation annotation : member.getAnnotations()) {
                boolean harmless = (annotation instanceof JsonIgnore && member instanceof Method)
                        || (annotation instanceof JsonInclude include
                                && include.value() == JsonInclude.Include.ALWAYS
                                && !(member instanceof Class));
                if (!harmless && annotation.annotationType().getName().startsWith("com.fasterxml.jackson.")) {
                    return Optional.of(annotation.annotationType().getSimpleName());
                }
            }
        }
        return Optional.empty();
    }

    static String describeWrongType(@Nullable String name, Collection<String> known) {
        return (name == null ? " needs a string in the field \"type\"" : " has the unknown type " + quote(name))
                + ". Its types are: " + list(known);
    }

    static String describeWrongField(String name, Collection<String> known) {
        return " has no field " + quote(name) + ". Its fields are: " + list(known);
    }

    private static String list(Collection<String> names) {
        return (names.isEmpty() ? "none" : String.join(", ", names)) + ".";
    }

    /** Shortens a client's text and escapes it as ASCII, because the message reaches logs and terminals. */
    private static String quote(String text) {
        StringBuilder quoted = new StringBuilder("\"");
        text.chars().limit(QUOTED_CHARS_MAX).forEach(c -> {
            boolean plain = c >= ' ' && c <= '~' && c != '"' && c != '\\';
            quoted.append(plain ? Character.toString(c) : "\\u" + HexFormat.of().toHexDigits((char) c));
        });
        return quoted.append(text.length() > QUOTED_CHARS_MAX ? "\" (shortened)" : "\"")
                .toString();
    }

    private void require(boolean valid, String location, String expected) {
        if (!valid) {
            throw invalid(location + " must be " + expected + ".");
        }
    }

    private IllegalArgumentException invalid(String reason) {
        return new IllegalArgumentException("Cannot decode " + root.getSimpleName() + ". " + reason);
    }

    private IllegalArgumentException unsupported(String reason) {
        return new IllegalArgumentException("Cannot create a JSON format for " + root.getName() + ". " + reason);
    }
}
