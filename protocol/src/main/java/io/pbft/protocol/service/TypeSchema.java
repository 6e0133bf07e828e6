package io.pbft.protocol.service;

import static io.pbft.protocol.service.NestedTypes.simpleName;

import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.type.TypeFactory;
import java.lang.invoke.MethodType;
import java.lang.reflect.RecordComponent;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jetbrains.annotations.ApiStatus;

/**
 * Internal. Describes the values that {@link Format#exactJson} writes for a type. Schemas and messages are replicated, so they
 * must never change. The OpenAPI schema cannot serve, because it changes with code generators and omits the types of keys.
 *
 * @param types the root, followed by the types that it contains
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record TypeSchema(List<Type> types) {
    private static final String RECORD = "record";
    private static final String UNION = "sealed interface";
    private static final String ENUM = "enum";

    /** In each list, a kind can read all values of the kinds before it. */
    private static final List<List<String>> WIDENINGS =
            List.of(List.of("Byte", "Short", "Integer", "Long", "BigInteger", "BigDecimal"), List.of("Set", "List"));

    /** The parts are fields, records, constants or type arguments. The name appears only in messages. */
    public record Type(String kind, String name, Map<String, Part> parts) {}

    /** Refers to a type by its position in the schema. */
    public record Part(int type, boolean optional) {}

    /** Describes a type that the format supports. */
    public static TypeSchema of(Class<?> type) {
        Builder builder = new Builder();
        builder.add(builder.factory.constructType(type), false);
        return new TypeSchema(builder.types);
    }

    /** Describes the values of {@link TypedOperations#format}. */
    public static TypeSchema ofRecords(Collection<Class<?>> records) {
        Builder builder = new Builder();
        Map<String, Part> parts = builder.reserve(TypeFactory.unknownType(), UNION);
        records.stream()
                .sorted(RecordAccess.BY_NAME)
                .forEach(each -> parts.put(simpleName(each), builder.add(builder.factory.constructType(each), false)));
        return new TypeSchema(builder.types);
    }

    /** Returns this schema {@linkplain #ofRecords of records} without those of the named records that {@code next} lacks. */
    public TypeSchema withoutRemoved(Set<String> names, TypeSchema next) {
        Map<String, Part> kept = new TreeMap<>(types.get(0).parts);
        kept.keySet()
                .removeIf(
                        name -> names.contains(name) && !next.types.get(0).parts.containsKey(name));
        List<Type> all = new ArrayList<>(types);
        all.set(0, new Type(UNION, "", kept));
        return new TypeSchema(all);
    }

    private record Pair(int stored, int next, String location) {}

    /** Names the first change that prevents this type from reading every value of the stored type. */
    public Optional<String> findIncompatibility(TypeSchema stored) {
        Set<List<Integer>> visited = new HashSet<>();
        Queue<Pair> pending = new ArrayDeque<>(List.of(new Pair(0, 0, "the value")));
        Optional<String> found = Optional.empty();
        while (found.isEmpty() && !pending.isEmpty()) {
            Pair pair = pending.remove();
            if (visited.add(List.of(pair.stored, pair.next))) {
                found = compare(stored.types.get(pair.stored), types.get(pair.next), pair.location, pending);
            }
        }
        return found;
    }

    private static Optional<String> compare(Type old, Type next, String location, Queue<Pair> pending) {
        if (!old.kind.equals(next.kind)
                && WIDENINGS.stream()
                        .noneMatch(all -> all.contains(old.kind) && all.indexOf(old.kind) < all.indexOf(next.kind))) {
            return Optional.of(location + " changed from " + old.kind + " to " + next.kind);
        }
        for (Map.Entry<String, Part> before : old.parts.entrySet()) {
            Part after = next.parts.get(before.getKey());
            String inside = switch (next.kind) {
                case RECORD -> next.name + "." + before.getKey();
                case UNION -> "the record " + before.getKey();
                case ENUM -> "the constant " + before.getKey() + " of " + location;
                default -> before.getKey() + " of " + location;
            };
            if (after == null || (before.getValue().optional && !after.optional)) {
                return Optional.of(inside + (after == null ? " was removed" : " is no longer optional"));
            }
            pending.add(new Pair(before.getValue().type, after.type, inside));
        }
        return next.parts.entrySet().stream()
                .filter(part ->
                        next.kind.equals(RECORD) && !part.getValue().optional && !old.parts.containsKey(part.getKey()))
                .findFirst()
                .map(part -> next.name + "." + part.getKey() + " is new and not optional");
    }

    /** Follows the cases of {@link ExactCodecs#codec}. */
    private static final class Builder {
        final TypeFactory factory = RecordAccess.newTypeFactory();
        final List<Type> types = new ArrayList<>();
        private final List<String> known = new ArrayList<>();

        /** Adds a type before its parts, because it may contain itself. */
        Map<String, Part> reserve(JavaType type, String kind) {
            Map<String, Part> parts = new TreeMap<>();
            known.add(type.toCanonical());
            types.add(new Type(kind, kind.equals(RECORD) ? simpleName(type.getRawClass()) : "", parts));
            return parts;
        }

        Part add(JavaType type, boolean optional) {
            Class<?> raw = type.getRawClass();
            if (raw == Optional.class) {
                return add(type.containedTypeOrUnknown(0), true);
            } else if (known.contains(type.toCanonical())) {
                return new Part(known.indexOf(type.toCanonical()), optional);
            }
            Part self = new Part(types.size(), optional);
            if (raw.isEnum()) {
                Map<String, Part> parts = reserve(type, ENUM);
                Stream.of(raw.getEnumConstants())
                        .forEach(constant -> parts.put(((Enum<?>) constant).name(), new Part(self.type, false)));
            } else if (raw == Void.class || ExactScalar.of(raw).isPresent()) {
                Class<?> boxed = MethodType.methodType(raw).wrap().returnType();
                reserve(type, raw == byte[].class ? "Bytes" : boxed.getSimpleName());
            } else if (raw == List.class || raw == Set.class || raw == Map.class) {
                Map<String, Part> parts = reserve(type, raw.getSimpleName());
                parts.put("an element", add(type.getContentType(), false));
                if (raw == Map.class) {
                    parts.put("a key", add(type.getKeyType(), false));
                }
            } else if (raw.isSealed()) {
                Map<String, Part> parts = reserve(type, UNION);
                for (Class<?> member : ExactCodecs.membersOf(raw).toList()) {
                    parts.put(simpleName(member), add(factory.constructSpecializedType(type, member, true), false));
                }
            } else {
                Map<String, Part> parts = reserve(type, RECORD);
                RecordAccess access = new RecordAccess(raw, simpleName(raw));
                for (RecordComponent field : access.components) {
                    JavaType content = factory.resolveMemberType(field.getGenericType(), type.getBindings());
                    parts.put(field.getName(), new Part(add(content, false).type, access.isOptional(field)));
                }
            }
            return self;
        }
    }
}
