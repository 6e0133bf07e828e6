package io.pbft.protocol.service;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.annotation.JsonDeserialize;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import com.fasterxml.jackson.databind.deser.AbstractDeserializer;
import com.fasterxml.jackson.databind.deser.BeanDeserializerBase;
import com.fasterxml.jackson.databind.deser.DefaultDeserializationContext;
import com.fasterxml.jackson.databind.deser.ValueInstantiator;
import com.fasterxml.jackson.databind.introspect.BeanPropertyDefinition;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.ser.PropertyWriter;
import com.fasterxml.jackson.databind.ser.impl.UnknownSerializer;
import com.fasterxml.jackson.databind.ser.std.BeanSerializerBase;
import java.lang.annotation.Annotation;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Visits every type that a JSON format can reach, and rejects the format if it would write values that it cannot read.
 * If an application customizes a class or a property with Jackson's annotations, the check trusts that part.
 */
final class JsonTypeCheck {
    private static final List<Class<? extends Annotation>> CUSTOMIZING_ANNOTATIONS = List.of(
            JsonSerialize.class, JsonDeserialize.class, JsonTypeInfo.class, JsonSubTypes.class, JsonUnwrapped.class);

    private static final String USE_CANONICAL_HINT = "Use Format.canonicalJson, which supports it.";

    private final Class<?> root;
    private final boolean canonical;
    private final JsonMapper mapper;
    private final DefaultDeserializationContext decodingContext;
    private final Set<JavaType> visited = new HashSet<>();
    private final Map<Class<?>, List<Class<?>>> sealedTypes = new LinkedHashMap<>();

    private JsonTypeCheck(Class<?> root, boolean canonical, JsonMapper mapper) {
        this.root = root;
        this.canonical = canonical;
        this.mapper = mapper;
        this.decodingContext = ((DefaultDeserializationContext) mapper.getDeserializationContext())
                .createDummyInstance(mapper.getDeserializationConfig());
    }

    static void checkLegacy(Class<?> root, JsonMapper mapper) {
        new JsonTypeCheck(root, false, mapper).visit(mapper.constructType(root), root.getSimpleName());
    }

    /** Returns the sealed types that the format can reach, each with its concrete subtypes. */
    static Map<Class<?>, List<Class<?>>> checkCanonical(Class<?> root, JsonMapper mapper) {
        JsonTypeCheck check = new JsonTypeCheck(root, true, mapper);
        check.visit(mapper.constructType(root), root.getSimpleName());
        return check.sealedTypes;
    }

    private void visit(JavaType type, String path) {
        Class<?> raw = type.getRawClass();
        if (!visited.add(type) || type.isPrimitive() || type.isEnumType()) {
            return;
        }
        if (JsonValues.isEncodedAsString(raw) || raw == Optional.class) {
            if (!canonical) {
                throw formatException(path + " has the type " + raw.getSimpleName() + ". " + USE_CANONICAL_HINT);
            }
            if (raw == Optional.class) {
                visitOptional(type.containedTypeOrUnknown(0), path);
            }
        } else if (raw.getPackageName().startsWith("java.") || type.isArrayType()) {
            visitPlatformType(type, path);
        } else {
            try {
                visitApplicationType(type, path);
            } catch (JsonMappingException e) {
                // Jackson's message does not name the property, so look for the cause among them first.
                for (BeanPropertyDefinition property :
                        mapper.getSerializationConfig().introspect(type).findProperties()) {
                    visit(property.getPrimaryType(), raw.getSimpleName() + "." + property.getName());
                }
                IllegalArgumentException rejected =
                        formatException("Jackson rejects " + path + ": " + e.getOriginalMessage());
                rejected.initCause(e);
                throw rejected;
            }
        }
    }

    private void visitOptional(JavaType content, String path) {
        if (content.hasRawClass(Optional.class)) {
            throw formatException(path + " is an Optional of an Optional. Use a single Optional.");
        }
        visit(content, path);
    }

    private void visitPlatformType(JavaType type, String path) {
        String name = type.getRawClass().getName();
        if (type.isMapLikeType()) {
            visitKey(type.getKeyType(), path);
        }
        if (type.isContainerType()) {
            visit(type.getContentType(), path);
        } else if (name.startsWith("java.time.") || name.startsWith("java.util.Optional")) {
            throw formatException(path + " has the unsupported type " + name
                    + ". Format.canonicalJson supports Optional, Instant, Duration, Period and the Local and Offset"
                    + " types of java.time.");
        } else if (canonical && type.isJavaLangObject()) {
            throw formatException(
                    path + " can hold any Object, so decoding cannot restore its type. Declare a record or a"
                            + " sealed interface.");
        }
    }

    private void visitKey(JavaType key, String path) {
        if (JsonValues.isEncodedAsString(key.getRawClass())) {
            visit(key, path);
        }
        try {
            decodingContext.findKeyDeserializer(key, null);
        } catch (JsonMappingException e) {
            throw mapKeyException(key, path);
        }
        if (canonical && !key.isTypeOrSubTypeOf(Comparable.class)) {
            throw mapKeyException(key, path);
        }
    }

    private IllegalArgumentException mapKeyException(JavaType key, String path) {
        return formatException(
                path + " has map keys of the type " + key.getRawClass().getSimpleName()
                        + ". Use strings, numbers or enums as keys, or use a list of records.");
    }

    private void visitApplicationType(JavaType type, String path) throws JsonMappingException {
        Class<?> raw = type.getRawClass();
        BeanDescription bean = mapper.getDeserializationConfig().introspect(type);
        if (CUSTOMIZING_ANNOTATIONS.stream().anyMatch(bean.getClassAnnotations()::has)) {
            return;
        }
        JsonDeserializer<?> reader = decodingContext.findContextualValueDeserializer(type, null);
        if (raw.isSealed() && (raw == root || reader instanceof AbstractDeserializer)) {
            visitSealed(type, path);
        } else if (reader instanceof AbstractDeserializer) {
            throw formatException(path + " has the abstract type " + raw.getSimpleName() + ". Declare it as sealed.");
        } else if (reader instanceof BeanDeserializerBase beanReader) {
            visitBean(bean, beanReader, path);
        }
    }

    private void visitSealed(JavaType type, String path) {
        Class<?> raw = type.getRawClass();
        List<Class<?>> subtypes = concreteSubtypes(raw).distinct().toList();
        // The original dialect names only the types that the root permits directly.
        boolean named = root.isSealed()
                && root.isAssignableFrom(raw)
                && List.of(root.getPermittedSubclasses()).containsAll(subtypes);
        if (!canonical && !named) {
            throw formatException(
                    path + (raw == root ? " permits" : " is") + " a nested sealed interface. " + USE_CANONICAL_HINT);
        }
        Map<String, Class<?>> names = new HashMap<>();
        for (Class<?> subtype : subtypes) {
            Class<?> other = names.put(subtype.getSimpleName(), subtype);
            if (other != null) {
                throw formatException(other.getName() + " and " + subtype.getName()
                        + " have the same simple name, which identifies the type in JSON. Rename one of them.");
            }
            visit(specialize(type, subtype), subtype.getSimpleName());
        }
        sealedTypes.put(raw, subtypes);
    }

    private static Stream<Class<?>> concreteSubtypes(Class<?> type) {
        if (!type.isSealed() || type.isEnum()) {
            return Stream.of(type);
        }
        List<Class<?>> subtypes = new ArrayList<>();
        if (!Modifier.isAbstract(type.getModifiers())) {
            subtypes.add(type);
        }
        for (Class<?> permitted : type.getPermittedSubclasses()) {
            concreteSubtypes(permitted).forEach(subtypes::add);
        }
        return subtypes.stream();
    }

    private JavaType specialize(JavaType parent, Class<?> subtype) {
        return subtype.getTypeParameters().length == 0
                ? mapper.constructType(subtype)
                : mapper.getTypeFactory().constructSpecializedType(parent, subtype, true);
    }

    private void visitBean(BeanDescription bean, BeanDeserializerBase reader, String path) throws JsonMappingException {
        JsonSerializer<?> writer = mapper.getSerializerProviderInstance().findValueSerializer(bean.getType(), null);
        ValueInstantiator creator = reader.getValueInstantiator();
        boolean writtenAsBean = writer instanceof BeanSerializerBase || writer instanceof UnknownSerializer;
        if (!writtenAsBean || creator.canCreateUsingDelegate()) {
            return;
        }
        String name = bean.getBeanClass().getSimpleName();
        if (!creator.canCreateUsingDefault() && !creator.canCreateFromObjectWith()) {
            throw formatException(
                    path + " has the type " + name + ", which Jackson cannot construct. Make it a record (in"
                            + " Kotlin, a data class with @JvmRecord).");
        }
        boolean lenient =
                bean.getClassAnnotations().has(JsonIgnoreProperties.class) || bean.findAnySetterAccessor() != null;
        for (Iterator<PropertyWriter> properties = writer.properties(); properties.hasNext(); ) {
            PropertyWriter property = properties.next();
            if (CUSTOMIZING_ANNOTATIONS.stream().anyMatch(annotation -> property.getAnnotation(annotation) != null)) {
                continue;
            }
            if (reader.findProperty(property.getName()) != null) {
                visit(property.getType(), name + "." + property.getName());
            } else if (!lenient && property.getAnnotation(JsonProperty.class) == null) {
                throw formatException(name + "." + property.getMember().getName()
                        + "() would be written as a property that decoding rejects. Annotate it with @JsonIgnore"
                        + (canonical ? "." : ", or use Format.canonicalJson."));
            }
        }
    }

    private IllegalArgumentException formatException(String reason) {
        String message = "Cannot create a JSON format for " + root.getName() + ". " + reason;
        return new IllegalArgumentException(
                canonical ? message : message + " If a cluster already runs this format, see Format.uncheckedJson.");
    }
}
