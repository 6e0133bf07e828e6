package io.pbft.protocol.service;

import static io.pbft.protocol.service.NestedTypes.simpleName;

import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.type.TypeFactory;
import com.fasterxml.jackson.databind.util.LRUMap;
import com.fasterxml.jackson.databind.util.LookupCache;
import java.lang.reflect.AccessibleObject;
import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.RecordComponent;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Creates and reads a record by reflection. A Kotlin {@code object} counts as a record without components. */
final class RecordAccess {
    /** Reflection lists classes in no particular order, but messages about them are replicated. */
    static final Comparator<Class<?>> BY_NAME = Comparator.comparing(Class::getName);

    private interface Call {
        @Nullable
        Object run(@Nullable Object[] arguments) throws ReflectiveOperationException;
    }

    final List<RecordComponent> components;
    private final Class<?> type;
    private final List<Method> accessors;
    private final Set<String> nullable;
    private final Call creator;

    RecordAccess(Class<?> type, String location) {
        this.type = type;
        this.components = type.isRecord() ? List.of(type.getRecordComponents()) : List.of();
        this.accessors =
                components.stream().map(each -> open(each.getAccessor())).toList();
        this.nullable = type.isRecord() ? NullableFields.of(type, false) : Set.of();
        ExactCodecs.supported(
                type.isRecord() || isSingleton(type),
                location + " has the unsupported type " + type.getTypeName() + ". Use a record (in Kotlin, a data class"
                        + " with @JvmRecord), a sealed interface, a List, a Set or a Map.");
        ExactCodecs.supported(
                JsonSchema.findJacksonAnnotation(type).isEmpty(),
                simpleName(type) + " has an annotation of Jackson, which this format would ignore. Remove it.");
        try {
            if (type.isRecord()) {
                Constructor<?> constructor = open(type.getDeclaredConstructor(
                        components.stream().map(RecordComponent::getType).toArray(Class<?>[]::new)));
                this.creator = constructor::newInstance;
            } else {
                Field instance = open(type.getDeclaredField("INSTANCE"));
                this.creator = none -> instance.get(null);
            }
        } catch (ReflectiveOperationException e) {
            throw new IllegalArgumentException(type.getName() + " has no canonical constructor.", e);
        }
    }

    /** The cache of the shared factory would retain the classes of a replaced jar. */
    static TypeFactory newTypeFactory() {
        LookupCache<Object, JavaType> cache = new LRUMap<>(16, 200);
        return TypeFactory.defaultInstance().withCache(cache);
    }

    private static boolean isSingleton(Class<?> type) {
        return !type.getName().startsWith("java.")
                && type.getSuperclass() == Object.class
                && Modifier.isFinal(type.getModifiers())
                && Stream.of(type.getDeclaredFields()).allMatch(field -> Modifier.isStatic(field.getModifiers()))
                && Stream.of(type.getDeclaredFields())
                        .anyMatch(field -> field.getName().equals("INSTANCE") && field.getType() == type);
    }

    private <T extends AccessibleObject> T open(T member) {
        ExactCodecs.supported(
                member.trySetAccessible(), type.getName() + " is inaccessible. Make it public and export its package.");
        return member;
    }

    boolean isOptional(RecordComponent component) {
        return JsonRecords.isOptional(component)
                || (nullable.contains(component.getName())
                        && !component.getType().isPrimitive());
    }

    @Nullable
    Object create(@Nullable Object[] arguments) {
        return run(creator, arguments);
    }

    @Nullable
    Object get(@Nullable Object record, int index) {
        return run(none -> accessors.get(index).invoke(record), new Object[0]);
    }

    private @Nullable Object run(Call call, @Nullable Object[] arguments) {
        try {
            return call.run(arguments);
        } catch (ReflectiveOperationException e) {
            Throwable cause = e instanceof InvocationTargetException thrown ? thrown.getTargetException() : e;
            if (cause instanceof Error error) {
                throw error;
            }
            throw Rejection.find(cause, Rejection.REJECTED)
                    .map(IllegalArgumentException.class::cast)
                    .orElseGet(() -> new IllegalArgumentException(
                            simpleName(type) + " threw " + cause.getClass().getName() + ".", cause));
        }
    }
}
