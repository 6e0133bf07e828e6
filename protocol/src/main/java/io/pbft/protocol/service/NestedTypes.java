package io.pbft.protocol.service;

import java.util.function.Supplier;

/**
 * Inspects types that may be nested in a service's class. Some methods of reflection load the enclosing class, which
 * fails in a client, because the superclass of a service is in {@code pbft-service}.
 */
final class NestedTypes {
    private static final String SERVICE = "io/pbft/replica/service/TypedService";
    private static final ClassValue<String> NAMES = new ClassValue<>() {
        @Override
        protected String computeValue(Class<?> type) {
            String name = type.getName();
            return reflect(type::getSimpleName, () -> name.substring(name.lastIndexOf('$') + 1));
        }
    };

    private NestedTypes() {}

    static String simpleName(Class<?> type) {
        return NAMES.get(type);
    }

    /** Uses the fallback if {@code TypedService} is missing. Replicas never use it, because their failures are replicated. */
    static <T> T reflect(Supplier<T> reflection, Supplier<T> fallback) {
        try {
            return reflection.get();
        } catch (NoClassDefFoundError e) {
            boolean onReplica = NestedTypes.class.getClassLoader().getResource(SERVICE + ".class") != null;
            if (onReplica || !SERVICE.equals(e.getMessage())) {
                throw e;
            }
            return fallback.get();
        }
    }
}
