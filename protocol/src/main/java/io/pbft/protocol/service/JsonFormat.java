package io.pbft.protocol.service;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.StreamWriteFeature;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.ObjectWriter;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.annotation.JsonDeserialize;
import com.fasterxml.jackson.databind.exc.ValueInstantiationException;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.jsontype.NamedType;
import com.fasterxml.jackson.databind.module.SimpleModule;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.check.MachineErrors;
import io.pbft.protocol.service.rules.JarBehavior;
import java.io.IOException;
import java.lang.reflect.Executable;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Encodes values as JSON, in the original or the canonical dialect. Thread-safe.
 *
 * <p>State machines call formats, so the bytes that a dialect writes, the input that it accepts and the text of its
 * failures are all replicated. Changing any of them makes replicas diverge during a rolling upgrade. New behavior
 * therefore needs a new dialect, which an application adopts with a new version of its service.
 */
final class JsonFormat<T> implements Format<T> {
    private final String typeName;
    private final ObjectReader reader;
    private final ObjectWriter writer;
    private final boolean canonical;

    /** A mix-in that adds the "type" property to the subtypes of a sealed type. */
    @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "type")
    private interface TypePropertyMixIn {}

    interface ParserSource {
        JsonParser open() throws IOException;
    }

    JsonFormat(Class<T> type, JsonMapper mapper, boolean canonical) {
        this.typeName = type.getSimpleName();
        this.reader = mapper.readerFor(type);
        this.writer = mapper.writerFor(type);
        this.canonical = canonical;
    }

    static <T> JsonFormat<T> legacyDialect(Class<T> type) {
        JsonFormat<T> format = uncheckedDialect(type);
        JsonTypeCheck.checkLegacy(type, strictMapper().build());
        return format;
    }

    static <T> JsonFormat<T> uncheckedDialect(Class<T> type) {
        requireReadable(type);
        JsonMapper.Builder mapper = strictMapper()
                .enable(DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES)
                .addModule(OrderedSetSerializer.forUnstableSets());
        if (type.isSealed()) {
            List<Class<?>> permitted = List.of(type.getPermittedSubclasses());
            permitted.forEach(JsonFormat::requireReadable);
            addSubtypes(mapper, type, permitted);
        }
        return new JsonFormat<>(type, mapper.build(), false);
    }

    static <T> JsonFormat<T> canonicalDialect(Class<T> type) {
        JsonMapper.Builder mapper = canonicalMapper();
        addSealedTypes(mapper, type);
        return new JsonFormat<>(type, mapper.build(), true);
    }

    /** Checks the type, then registers and returns the sealed types that it can reach, each with its subtypes. */
    static Map<Class<?>, List<Class<?>>> addSealedTypes(JsonMapper.Builder mapper, Class<?> type) {
        Map<Class<?>, List<Class<?>>> sealedTypes =
                JsonTypeCheck.checkCanonical(type, canonicalMapper().build());
        sealedTypes.forEach((parent, subtypes) -> addSubtypes(mapper, parent, subtypes));
        return sealedTypes;
    }

    private static JsonMapper.Builder strictMapper() {
        return JsonMapper.builder(JsonLimits.factory())
                .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
                .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
                .enable(DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES)
                .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT)
                .disable(MapperFeature.ALLOW_COERCION_OF_SCALARS)
                .enable(SerializationFeature.ORDER_MAP_ENTRIES_BY_KEYS)
                .addModule(new SimpleModule("pbft-metered").setDeserializerModifier(new MeteredContainers()))
                .addModule(HashTableInstantiator.module())
                .addModule(JsonDeserializers.module());
    }

    static JsonMapper.Builder canonicalMapper() {
        return strictMapper()
                // Double.toString prints some values differently before and after JDK 19.
                .enable(StreamWriteFeature.USE_FAST_DOUBLE_WRITER)
                .accessorNaming(JsonRecords.componentsOnlyNaming())
                .addModules(JsonRecords.nullChecks(), JsonValues.module(), OrderedSetSerializer.forAllSets());
    }

    private static void addSubtypes(JsonMapper.Builder mapper, Class<?> parent, List<Class<?>> subtypes) {
        mapper.addMixIn(parent, TypePropertyMixIn.class);
        subtypes.forEach(subtype -> mapper.registerSubtypes(new NamedType(subtype, subtype.getSimpleName())));
    }

    private static void requireReadable(Class<?> type) {
        boolean readable = type.isRecord()
                || type.isEnum()
                || type.isInterface()
                || type.isArray()
                || type.getPackageName().startsWith("java.")
                || type.isAnnotationPresent(JsonDeserialize.class)
                || Stream.of(type.getDeclaredMethods()).anyMatch(JsonFormat::isCreator)
                || Stream.of(type.getDeclaredConstructors())
                        .anyMatch(constructor -> constructor.getParameterCount() == 0 || isCreator(constructor));
        if (!readable) {
            throw new IllegalArgumentException(type.getName()
                    + " cannot be read from JSON: make it a record (in Kotlin, a data class with @JvmRecord)");
        }
    }

    private static boolean isCreator(Executable member) {
        return member.isAnnotationPresent(JsonCreator.class);
    }

    @Override
    public Bytes encode(T value) {
        return JsonLimits.withEnoughStack(() -> write(value));
    }

    private Bytes write(T value) {
        if (canonical && value == null) {
            throw new IllegalArgumentException("Cannot encode null as " + typeName + ".");
        }
        try {
            if (!JarBehavior.METERED_DATA.applies()) {
                return Bytes.wrap(writer.writeValueAsBytes(value));
            }
            MeteredJson out = new MeteredJson();
            // Closing charges the buffered text also after a failure, so the size of Jackson's buffer has no effect.
            try (JsonGenerator generator = writer.createGenerator(out)) {
                writer.writeValue(generator, value);
            }
            return Bytes.wrap(out.toByteArray());
        } catch (IOException e) {
            MachineErrors.rethrow(e);
            String reason = e.getCause() instanceof JsonRecords.NullComponentException missing
                    ? missing.getMessage()
                    : "this " + typeName + " cannot be written as JSON";
            throw new IllegalArgumentException(reason, e);
        }
    }

    @Override
    public T decode(Bytes bytes) {
        MeteredJson.chargeInput(bytes);
        return JsonLimits.withEnoughStack(() -> read(() -> JsonInput.parser(bytes.toByteArray(), reader)));
    }

    /** Decodes on this thread, so the input must have at most {@link JsonLimits#CALLER_DEPTH_MAX} levels. */
    T read(ParserSource source) {
        try (JsonParser parser = source.open()) {
            T value = reader.readValue(parser);
            if (value != null) {
                return value;
            }
        } catch (IOException e) {
            MachineErrors.rethrow(e);
            // Only the application's messages are passed on, because another replica may run another Jackson or JDK.
            Throwable cause = canonical && !(e instanceof ValueInstantiationException) ? null : e.getCause();
            String reason = cause != null && cause.getClass() == IllegalArgumentException.class
                    ? cause.getMessage()
                    : "this is no " + typeName;
            throw new IllegalArgumentException(reason, e);
        }
        throw new IllegalArgumentException("this is no " + typeName);
    }
}
