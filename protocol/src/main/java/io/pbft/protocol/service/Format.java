package io.pbft.protocol.service;

import io.pbft.crypto.Bytes;

/**
 * Converts values of one type to and from bytes. Results must be byte-identical on all replicas, so equal values must
 * produce equal bytes on every machine, in every locale and in every run.
 *
 * <p>Implementations must be thread-safe.
 */
public interface Format<T> {
    Bytes encode(T value);

    /**
     * Decodes a value. The input is untrusted, because an authenticated client can send arbitrary bytes.
     *
     * @throws IllegalArgumentException if the bytes are not a valid encoding
     */
    T decode(Bytes bytes);

    /** An encoding or decoding function. Any exception means that the input is invalid. */
    @FunctionalInterface
    interface Step<A, B> {
        B apply(A from) throws Exception;
    }

    /** Returns the format that leaves bytes unchanged. */
    static Format<Bytes> bytes() {
        return new FunctionFormat<>("bytes", bytes -> bytes, bytes -> bytes);
    }

    /** Returns the format for UTF-8 text. */
    static Format<String> text() {
        return new FunctionFormat<>("text", Bytes::utf8, Bytes::toUtf8);
    }

    /**
     * Returns the JSON format of typed services and tables. Its bytes and messages are the same on every JDK, and it rejects
     * a value instead of altering it, for example a string with an unpaired surrogate or a set with a repeated element.
     *
     * <p>It supports records, sealed interfaces of records, primitives, strings, enums, big numbers, UUIDs, {@link Bytes},
     * lists, sets, maps and {@code java.time} values without a time zone. Times are written as in RFC 3339. Set elements
     * and map keys must be strings, whole numbers, enums, UUIDs, times or {@code Bytes}, and are sorted. In Kotlin, use
     * {@code @JvmRecord data class} and {@code data object}.
     *
     * <p>A component may be absent if it is an {@link java.util.Optional}, is annotated with {@code @Nullable}, or has a
     * nullable type in Kotlin. It is omitted while it is empty, so a later version may add one. An element of a collection
     * must not be null. Decoding rejects an unknown field.
     *
     * @throws IllegalArgumentException naming a component that cannot be encoded and decoded
     */
    static <T> Format<T> exactJson(Class<T> type) {
        return ExactJsonFormat.of(type, false);
    }

    /**
     * Returns the format in which clients read results and events. It differs from {@link #exactJson} only in that decoding
     * skips unknown fields.
     *
     * @throws IllegalArgumentException naming a component that cannot be encoded and decoded
     */
    static <T> Format<T> tolerantExactJson(Class<T> type) {
        return ExactJsonFormat.of(type, true);
    }

    /**
     * Returns the predecessor of {@link #exactJson} for operations and stored values. It supports the components of {@link
     * #canonicalJson}, but no classes other than records and no customization with Jackson's annotations.
     *
     * <p>A later version of a service may add an {@link java.util.Optional} or {@code @Nullable} component. Such a
     * component may be absent from the input and is omitted while it is empty, so existing values keep their bytes.
     * Decoding rejects an unknown field, so that no version executes an operation of which it understands only a part.
     * Its error messages name the field and are the same on every replica.
     *
     * <p>This format reads the output of {@code canonicalJson}. It also writes the same bytes if the existing optional
     * components are annotated with Jackson's {@code @JsonInclude(ALWAYS)}. In a running cluster, switch to it with a
     * new version of the service.
     *
     * @throws IllegalArgumentException naming a component that cannot be encoded and decoded
     * @deprecated Use {@link #exactJson}. Its bytes and errors can differ, so switch only with a new version of the
     *     service.
     */
    @Deprecated(since = "0.7.0")
    static <T> Format<T> strictJson(Class<T> type) {
        return new EvolvingJsonFormat<>(type, false);
    }

    /**
     * Returns the JSON format for results and events. It differs from {@link #strictJson} only in that decoding skips
     * unknown fields, so a client keeps working after the service has added one. An unknown record of a sealed
     * interface or an unknown enum constant still fails.
     *
     * @throws IllegalArgumentException naming a component that cannot be encoded and decoded
     * @deprecated Use {@link #tolerantExactJson}. Its bytes and errors can differ, so switch only with a new version of
     *     the service.
     */
    @Deprecated(since = "0.7.0")
    static <T> Format<T> tolerantJson(Class<T> type) {
        return new EvolvingJsonFormat<>(type, true);
    }

    /**
     * Returns a JSON format for a record or a sealed interface of records. These records can never gain a component.
     *
     * <p>Components may be primitives, strings, enums, arrays, lists, sets, maps, {@link Bytes}, {@link
     * java.util.Optional}, the {@code java.time} types without a time zone, other records and sealed interfaces. The
     * {@code "type"} property holds the simple name of the record that implements a sealed interface. A component may
     * be null only if it is annotated with {@code @Nullable}. Equal sets produce equal bytes.
     *
     * <p>To validate input, throw an {@link IllegalArgumentException} from the record's constructor. Its message
     * reaches the client.
     *
     * <p>This format reads the records that {@link #json} wrote, but it accepts more input and may order sets
     * differently. In a running cluster, switch to it with a new version of the service.
     *
     * @throws IllegalArgumentException naming a component that cannot be encoded and decoded
     * @deprecated Use {@link #exactJson}. Its bytes and errors can differ, so switch only with a new version of the
     *     service.
     */
    @Deprecated(since = "0.7.0")
    static <T> Format<T> canonicalJson(Class<T> type) {
        return JsonFormat.canonicalDialect(type);
    }

    /**
     * Returns the JSON format of version 0.2.0, which supports fewer types than {@link #canonicalJson}: records of
     * primitives, strings, enums, arrays, collections and other records, optionally below one sealed interface.
     *
     * <p>A null component is written but rejected when decoding. A set is written in its iteration order, except that
     * sets from {@link java.util.Set#of} and hash sets of enums are sorted. In a pinned jar of feature level 6, any other
     * hash set is written in insertion order.
     *
     * @throws IllegalArgumentException naming a component that cannot be encoded and decoded
     * @deprecated Use {@link #exactJson}. Its bytes and errors can differ, so switch only with a new version of the
     *     service.
     */
    @Deprecated(since = "0.7.0")
    static <T> Format<T> json(Class<T> type) {
        return JsonFormat.legacyDialect(type);
    }

    /**
     * Returns the format of {@link #json} without checking the components of the type, so it may write values that it
     * cannot read. Use it only to upgrade a running cluster whose type {@code json} rejects: upgraded replicas then
     * produce the same results as their peers until you activate a service version that uses {@link #canonicalJson}.
     *
     * @deprecated Use {@link #exactJson}. Its bytes and errors can differ, so switch only with a new version of the
     *     service.
     */
    @Deprecated(since = "0.7.0")
    static <T> Format<T> uncheckedJson(Class<T> type) {
        return JsonFormat.uncheckedDialect(type);
    }

    /**
     * Returns a format that uses a type's own serialization methods. For example, for Protocol Buffers: {@code
     * Format.of(Order.class, Order::toByteArray, Order::parseFrom)}. Map fields must be written in a deterministic
     * order.
     */
    static <T> Format<T> of(Class<T> type, Step<T, byte[]> encode, Step<byte[], T> decode) {
        return new FunctionFormat<>(
                type.getSimpleName(),
                value -> Bytes.wrap(encode.apply(value)),
                bytes -> decode.apply(bytes.toByteArray()));
    }
}
