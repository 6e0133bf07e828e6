package io.pbft.protocol.service;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializationConfig;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.cfg.MapperConfig;
import com.fasterxml.jackson.databind.introspect.AccessorNamingStrategy;
import com.fasterxml.jackson.databind.introspect.Annotated;
import com.fasterxml.jackson.databind.introspect.AnnotatedClass;
import com.fasterxml.jackson.databind.introspect.AnnotatedMethod;
import com.fasterxml.jackson.databind.introspect.AnnotatedParameter;
import com.fasterxml.jackson.databind.introspect.DefaultAccessorNamingStrategy;
import com.fasterxml.jackson.databind.introspect.NopAnnotationIntrospector;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.BeanPropertyWriter;
import com.fasterxml.jackson.databind.ser.BeanSerializerModifier;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.RecordComponent;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Configures how canonical JSON treats records: only components are written, and only nullable ones may be null. */
final class JsonRecords {
    private JsonRecords() {}

    /** Reports an attempt to encode a null that decoding would reject. */
    static final class NullComponentException extends RuntimeException {
        NullComponentException(RecordComponent component) {
            super("Cannot encode " + component.getDeclaringRecord().getSimpleName() + "." + component.getName()
                    + " because it is null. Annotate the component with @Nullable, or use an Optional.");
        }
    }

    /** Keeps Jackson from treating a record's {@code getX()} and {@code isX()} methods as properties. */
    static AccessorNamingStrategy.Provider componentsOnlyNaming() {
        return new DefaultAccessorNamingStrategy.Provider() {
            @Override
            public AccessorNamingStrategy forRecord(MapperConfig<?> config, AnnotatedClass record) {
                return new AccessorNamingStrategy.Base() {
                    @Override
                    public @Nullable String findNameForRegularGetter(AnnotatedMethod method, String name) {
                        return findComponent(record.getRawType(), name).isPresent() ? name : null;
                    }
                };
            }
        };
    }

    /** Rejects null in a component that is not nullable, both when encoding and when decoding. */
    static SimpleModule nullChecks() {
        return new SimpleModule("pbft-nulls") {
            @Override
            public void setupModule(SetupContext context) {
                context.appendAnnotationIntrospector(new DecodingNullCheck());
                context.addBeanSerializerModifier(new EncodingNullCheck());
            }
        };
    }

    /** Omits an optional component while it is empty, unless it is annotated with {@code @JsonInclude(ALWAYS)}. */
    static SimpleModule omitEmptyComponents() {
        return new SimpleModule("pbft-omit").setSerializerModifier(new BeanSerializerModifier() {
            @Override
            public List<BeanPropertyWriter> changeProperties(
                    SerializationConfig config, BeanDescription bean, List<BeanPropertyWriter> properties) {
                properties.replaceAll(property -> findComponent(bean.getBeanClass(), property.getName())
                        .filter(component -> isOptional(component) && property.getAnnotation(JsonInclude.class) == null)
                        .<BeanPropertyWriter>map(component -> new OmittingWriter(property))
                        .orElse(property));
                return properties;
            }
        });
    }

    private static final class OmittingWriter extends BeanPropertyWriter {
        OmittingWriter(BeanPropertyWriter property) {
            super(property);
        }

        @Override
        public void serializeAsField(Object record, JsonGenerator out, SerializerProvider provider) throws Exception {
            Object value = get(record);
            if (value != null && !value.equals(Optional.empty())) {
                super.serializeAsField(record, out, provider);
            }
        }
    }

    static boolean isOptional(RecordComponent component) {
        return component.getType() == Optional.class
                || (isNullable(component) && !component.getType().isPrimitive());
    }

    private static final class DecodingNullCheck extends NopAnnotationIntrospector {
        @Override
        public JsonSetter.Value findSetterInfo(Annotated member) {
            if (member instanceof AnnotatedParameter parameter
                    && parameter.getDeclaringClass().isRecord()) {
                RecordComponent[] components = parameter.getDeclaringClass().getRecordComponents();
                boolean nullable =
                        parameter.getIndex() < components.length && isNullable(components[parameter.getIndex()]);
                if (!nullable && parameter.getRawType() != Optional.class) {
                    return JsonSetter.Value.forValueNulls(Nulls.FAIL);
                }
            }
            return JsonSetter.Value.empty();
        }
    }

    private static final class EncodingNullCheck extends BeanSerializerModifier {
        @Override
        public List<BeanPropertyWriter> changeProperties(
                SerializationConfig config, BeanDescription bean, List<BeanPropertyWriter> properties) {
            for (BeanPropertyWriter property : properties) {
                findComponent(bean.getBeanClass(), property.getMember().getName())
                        .filter(component -> !isNullable(component) && !property.hasNullSerializer())
                        .ifPresent(component -> property.assignNullSerializer(rejectNull(component)));
            }
            return properties;
        }

        private static JsonSerializer<Object> rejectNull(RecordComponent component) {
            return new JsonSerializer<>() {
                @Override
                public void serialize(@Nullable Object value, JsonGenerator out, SerializerProvider provider) {
                    throw new NullComponentException(component);
                }
            };
        }
    }

    private static Optional<RecordComponent> findComponent(Class<?> type, String name) {
        return type.isRecord()
                ? Stream.of(type.getRecordComponents())
                        .filter(component -> component.getName().equals(name))
                        .findFirst()
                : Optional.empty();
    }

    /** Accepts any annotation named Nullable that is retained at run time, such as JSpecify's or Jakarta's. */
    private static boolean isNullable(RecordComponent component) {
        boolean onType = NestedTypes.reflect(
                () -> hasNullable(component.getAnnotatedType()),
                () -> NullableFields.of(component.getDeclaringRecord(), true).contains(component.getName()));
        return onType || hasNullable(component.getAccessor());
    }

    private static boolean hasNullable(AnnotatedElement element) {
        return Stream.of(element.getAnnotations())
                .anyMatch(each -> NestedTypes.simpleName(each.annotationType()).equals("Nullable"));
    }
}
