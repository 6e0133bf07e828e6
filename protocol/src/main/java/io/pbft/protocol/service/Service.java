package io.pbft.protocol.service;

import io.pbft.crypto.Bytes;

/**
 * The definition of a service, shared by its state machine and its clients.
 *
 * <pre>{@code
 * Service<Move, Board> CHESS = Service.of(Format.exactJson(Move.class), Format.tolerantExactJson(Board.class));
 * }</pre>
 *
 * @param <Q> the type of the operations
 * @param <R> the type of the results
 */
public final class Service<Q, R> {
    /** The first byte of the operations and keys of a named service. No key-value operation starts with it. */
    public static final byte NAMED = (byte) 0xFF;

    private static final int NAME_CHARS_MAX = 32;

    private final String name;
    private final Bytes prefix;
    private final Format<Q> operations;
    private final Format<R> results;

    private Service(String name, Format<Q> operations, Format<R> results) {
        this.name = name;
        this.prefix = name.isEmpty() ? Bytes.EMPTY : prefix(name);
        this.operations = operations;
        this.results = results;
    }

    /**
     * Defines an unnamed service. A cluster has at most one.
     *
     * @throws IllegalArgumentException if the format of the operations is {@link Format#tolerantJson}
     */
    public static <Q, R> Service<Q, R> of(Format<Q> operations, Format<R> results) {
        if ((operations instanceof EvolvingJsonFormat<Q> json && json.isTolerant())
                || (operations instanceof ExactJsonFormat<Q> exact && exact.tolerant())) {
            throw new IllegalArgumentException("Cannot use Format.tolerantJson for operations, because the service"
                    + " would ignore a misspelled or newer field. Use Format.strictJson.");
        }
        return new Service<>("", operations, results);
    }

    /**
     * Returns this service with a name, so that it can share a cluster with other services.
     *
     * @param other the name, which consists of 1 to 32 letters from a to z, digits and hyphens
     */
    public Service<Q, R> named(String other) {
        return new Service<>(other, operations, results);
    }

    /** Returns the name, or an empty string for an unnamed service. */
    public String name() {
        return name;
    }

    /** Encodes an operation for submission, including the prefix of a named service. */
    public Bytes encode(Q operation) {
        return prefix.concat(operations.encode(operation));
    }

    public Format<Q> operations() {
        return operations;
    }

    public Format<R> results() {
        return results;
    }

    /** Removes the {@link #prefix} of a named service from a key. Returns any other key unchanged. */
    public static Bytes withoutPrefix(Bytes key) {
        if (key.size() < 2 || key.get(0) != NAMED) {
            return key;
        }
        int end = 2 + Byte.toUnsignedInt(key.get(1));
        return end <= key.size() && isName(key.view(2, end)) ? key.slice(end, key.size()) : key;
    }

    /** Avoids a regular expression, because a replica checks the name of every operation. */
    private static boolean isName(Bytes name) {
        boolean valid = !name.isEmpty() && name.size() <= NAME_CHARS_MAX;
        for (int i = 0; valid && i < name.size(); i++) {
            byte next = name.get(i);
            valid = (next >= 'a' && next <= 'z') || (next >= '0' && next <= '9') || next == '-';
        }
        return valid;
    }

    /**
     * Returns the prefix of all operations and keys of the service with this name.
     *
     * @throws IllegalArgumentException if the name is invalid
     */
    public static Bytes prefix(String name) {
        if (!isName(Bytes.utf8(name))) {
            throw new IllegalArgumentException("a service is named by 1 to " + NAME_CHARS_MAX
                    + " letters from a to z, digits and hyphens, not by \"" + name + "\"");
        }
        return Bytes.wrap(new byte[] {NAMED, (byte) name.length()}).concat(Bytes.utf8(name));
    }
}
