package io.pbft.etcd.wire;

import io.pbft.crypto.Bytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A field of a message.
 *
 * @param name the name in etcd's protocol definition
 * @param camelCaseName the name in camel case, which JSON requests may also use
 * @param type the Java type of a value, or of an element if the field is repeated
 */
record Field(int number, String name, String camelCaseName, Kind kind, Class<?> type, boolean repeated) {
    enum Kind {
        INT64,
        BOOL,
        ENUM,
        BYTES,
        STRING,
        MESSAGE;

        static Kind of(Class<?> type) {
            if (type == long.class) {
                return INT64;
            } else if (type == boolean.class) {
                return BOOL;
            } else if (type == Bytes.class) {
                return BYTES;
            } else if (type == String.class) {
                return STRING;
            }
            return type.isEnum() ? ENUM : MESSAGE;
        }

        boolean isVarint() {
            return this == INT64 || this == BOOL || this == ENUM;
        }
    }

    /** Returns the value that the field has if the input omits it. */
    @Nullable
    Object defaultValue() {
        if (repeated) {
            return List.of();
        }
        return switch (kind) {
            case INT64 -> 0L;
            case BOOL -> false;
            case ENUM -> type.getEnumConstants()[0];
            case BYTES -> Bytes.EMPTY;
            case STRING -> "";
            case MESSAGE -> null;
        };
    }

    /** Returns the enum constant with the given number. */
    Object enumConstant(long ordinal) {
        Object[] constants = type.getEnumConstants();
        if (ordinal < 0 || ordinal >= constants.length) {
            throw invalidValueException();
        }
        return constants[(int) ordinal];
    }

    MalformedMessageException invalidValueException() {
        return new MalformedMessageException("invalid value for the field " + name);
    }
}
