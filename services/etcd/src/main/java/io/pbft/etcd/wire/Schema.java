package io.pbft.etcd.wire;

import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Describes the fields of a message, and converts between the message and an array of field values. Immutable.
 *
 * <p>A record's components are numbered from 1 and named in snake case, except for those listed here. {@link Oneofs}
 * supplies the layout of messages that contain a oneof.
 */
final class Schema {
    private static final Map<String, Integer> FIELD_NUMBER_OVERRIDES =
            Map.of("WatchResponse.events", 11, "Condition.rangeEnd", 64);

    private static final Map<String, String> FIELD_NAME_OVERRIDES = Map.ofEntries(
            Map.entry("id", "ID"),
            Map.entry("ttl", "TTL"),
            Map.entry("grantedTtl", "grantedTTL"),
            Map.entry("peerUrls", "peerURLs"),
            Map.entry("clientUrls", "clientURLs"));

    /** The messages for which etcd's definition uses camel case. */
    private static final List<String> CAMEL_CASE_MESSAGES = List.of("StatusResponse", "AuthStatusResponse");

    private static final ClassValue<Schema> SCHEMAS = new ClassValue<>() {
        @Override
        protected Schema computeValue(Class<?> type) {
            return new Schema(type);
        }
    };

    private final Oneofs.Adapter<?, ?> adapter;
    private final List<Field> fields = new ArrayList<>();
    private final Map<String, Integer> indexByName = new HashMap<>();
    private final Method[] accessors;
    private final Constructor<?> constructor;
    private final @Nullable Object[] defaults;

    private Schema(Class<?> type) {
        adapter = Oneofs.adapter(type);
        Class<?> layout = adapter.layout();
        RecordComponent[] components = layout.getRecordComponents();
        accessors = new Method[components.length];
        defaults = new Object[components.length];
        for (int i = 0; i < components.length; i++) {
            Field field = field(layout.getSimpleName(), components[i], i + 1);
            fields.add(field);
            indexByName.put(field.name(), i);
            indexByName.put(field.camelCaseName(), i);
            defaults[i] = field.defaultValue();
            accessors[i] = components[i].getAccessor();
            accessors[i].setAccessible(true);
        }
        try {
            constructor = layout.getDeclaredConstructor(
                    Arrays.stream(components).map(RecordComponent::getType).toArray(Class<?>[]::new));
            constructor.setAccessible(true);
        } catch (NoSuchMethodException e) {
            throw new IllegalStateException("Every record has a canonical constructor", e);
        }
    }

    static Schema of(Class<?> type) {
        return SCHEMAS.get(type);
    }

    private static Field field(String message, RecordComponent component, int position) {
        String alias = component.getName();
        String regular = CAMEL_CASE_MESSAGES.contains(message)
                ? alias
                : alias.replaceAll("[A-Z]", "_$0").toLowerCase(Locale.ROOT);
        boolean repeated = component.getType() == List.class;
        Class<?> type = repeated
                ? (Class<?>) ((ParameterizedType) component.getGenericType()).getActualTypeArguments()[0]
                : component.getType();
        int number = FIELD_NUMBER_OVERRIDES.getOrDefault(message + "." + alias, position);
        return new Field(
                number, FIELD_NAME_OVERRIDES.getOrDefault(alias, regular), alias, Field.Kind.of(type), type, repeated);
    }

    Field field(int index) {
        return fields.get(index);
    }

    /** Returns the index of the field with this number, or -1. */
    int indexOf(int number) {
        for (int i = 0; i < fields.size(); i++) {
            if (fields.get(i).number() == number) {
                return i;
            }
        }
        return -1;
    }

    /** Returns the index of the field with this name or alias, or -1. */
    int indexOf(String name) {
        return indexByName.getOrDefault(name, -1);
    }

    /** Returns the values of a message's fields, with null in place of default values, which both encodings omit. */
    @Nullable
    Object[] values(Object message) {
        Object record = adapter.toLayout(message);
        @Nullable Object[] values = new Object[accessors.length];
        try {
            for (int i = 0; i < values.length; i++) {
                Object value = accessors[i].invoke(record);
                values[i] = Objects.equals(defaults[i], value) ? null : value;
            }
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("Cannot read " + record.getClass(), e);
        }
        return values;
    }

    Builder builder() {
        return new Builder();
    }

    /** Collects the fields of one message. */
    final class Builder {
        private final @Nullable Object[] values = defaults.clone();

        /** Sets a field, or appends to it if it is repeated. */
        @SuppressWarnings({"unchecked", "ReferenceEquality"})
        void add(int index, Object value) {
            if (!field(index).repeated()) {
                values[index] = value;
                return;
            }
            if (values[index] == defaults[index]) {
                values[index] = new ArrayList<>();
            }
            ((List<Object>) Objects.requireNonNull(values[index])).add(value);
        }

        Object build() {
            try {
                return adapter.fromLayout(constructor.newInstance(values));
            } catch (ReflectiveOperationException e) {
                throw new IllegalStateException("Cannot create " + constructor.getDeclaringClass(), e);
            }
        }
    }
}
