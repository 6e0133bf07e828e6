package io.pbft.protocol.service;

import static io.pbft.protocol.service.NestedTypes.simpleName;

import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.type.TypeFactory;
import io.pbft.crypto.Bytes;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import org.jetbrains.annotations.ApiStatus;

/** Internal. Derives the formats and schemas of {@link TypedOperation}s from their classes. Thread-safe. */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class TypedOperations {
    private static final ClassValue<Format<Object>> RECORDS = perClass(type -> format(simpleName(type), List.of(type)));
    private static final ClassValue<Format<Object>> RESULTS = perClass(type -> {
        ExactCodecs.Codec codec = new ExactCodecs(true).codec(resultType(type), "The result of " + simpleName(type));
        return new ExactJsonFormat<>("the result", codec, true);
    });

    private TypedOperations() {}

    private static ClassValue<Format<Object>> perClass(Function<Class<?>, Format<Object>> create) {
        return new ClassValue<>() {
            @Override
            protected Format<Object> computeValue(Class<?> type) {
                return create.apply(type);
            }
        };
    }

    private static JavaType resultType(Class<?> operation) {
        TypeFactory types = RecordAccess.newTypeFactory();
        JavaType[] arguments = types.findTypeParameters(types.constructType(operation), TypedOperation.class);
        return arguments.length == 0 ? TypeFactory.unknownType() : arguments[0];
    }

    /** Returns the strict format for several records, which the field {@code "type"} distinguishes. */
    public static Format<Object> format(String name, Collection<Class<?>> records) {
        List<JavaType> members = records.stream()
                .map(RecordAccess.newTypeFactory()::constructType)
                .toList();
        return new ExactJsonFormat<>(name, new ExactCodecs(false).union(name, members, "The value"), false);
    }

    /** Encodes an operation or event together with the name of its record. */
    public static Bytes encode(Object record) {
        return formatOf(record).encode(record);
    }

    public static Format<Object> formatOf(Object record) {
        return RECORDS.get(record.getClass());
    }

    /** Returns the format of an operation's result, which skips unknown fields. */
    @SuppressWarnings("unchecked") // The format was derived from R.
    public static <R> Format<R> results(TypedOperation<R> operation) {
        return (Format<R>) results(operation.getClass());
    }

    public static Format<Object> results(Class<?> operation) {
        return RESULTS.get(operation);
    }

    /** Returns false only if no typed service would execute these bytes, whatever envelopes they have. */
    public static boolean mayBeCommand(Bytes operation) {
        String text = operation.toUtf8();
        return text.contains("\"" + JsonSchema.TYPE_FIELD + "\"") || text.contains("\\u00");
    }

    /** Collects OpenAPI schemas, which refer to the shared {@link #definitions}. Not thread-safe. */
    public static final class Schemas {
        private final ExactCodecs codecs = new ExactCodecs(false);
        private final ExactCodecs results = new ExactCodecs(true);

        public Schemas() {}

        /** Returns the schema of an operation without its field {@code "type"}. */
        public Object operation(Class<?> operation) {
            return codecs.codec(RecordAccess.newTypeFactory().constructType(operation), "")
                    .schema();
        }

        public Object result(Class<?> operation) {
            return results.codec(resultType(operation), "").schema();
        }

        /** The keys and references are {@code #UNION;TYPE;Input} for operations, and {@code #UNION;TYPE;} for results. */
        public Map<String, Object> definitions() {
            Map<String, Object> all = new TreeMap<>(codecs.definitions);
            all.putAll(results.definitions);
            return all;
        }
    }
}
