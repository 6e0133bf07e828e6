package io.pbft.replica;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;
import java.util.UUID;

/**
 * Generates the same pseudorandom values on every replica, and different ones for each operation. {@link
 * Operation#newRandom} explains who can predict them. Not thread-safe.
 *
 * <p>The algorithm never changes. All methods consume one stream of bytes, whose block {@code i} is the SHA-256 digest of the
 * ASCII text {@code pbft.random}, the operation's seed, its sequence number, its position and {@code i}. The two numbers have
 * eight bytes in big-endian order, and {@code i} starts at 0. This class does not implement {@link
 * java.util.random.RandomGenerator}, because the results of that interface's default methods differ between JDKs.
 */
public final class OperationRandom {
    private final Bytes key;
    private long blocks;
    private ByteBuffer block = ByteBuffer.allocate(0);

    OperationRandom(Operation operation) {
        this.key = Bytes.utf8("pbft.random")
                .concat(operation.seed().toBytes())
                .concat(bytesOf(operation.seq()))
                .concat(operation.position());
    }

    private static Bytes bytesOf(long number) {
        return Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(number).array());
    }

    /** Returns the next bytes of the stream. */
    public Bytes nextBytes(int count) {
        byte[] bytes = new byte[count];
        for (int i = 0; i < count; i++) {
            if (!block.hasRemaining()) {
                block = Digest.ofBoth(key, bytesOf(blocks++)).toBytes().asReadOnlyBuffer();
            }
            bytes[i] = block.get();
        }
        return Bytes.wrap(bytes);
    }

    /** Returns the next eight bytes in big-endian order. */
    public long nextLong() {
        return nextBytes(Long.BYTES).getLong(0);
    }

    /**
     * Returns a uniform value from 0 to {@code bound - 1}. It is {@code nextLong() >>> 1} modulo the bound. A value from the
     * last, incomplete run of remainders is drawn again.
     *
     * @throws IllegalArgumentException if the bound is not positive
     */
    public int nextInt(int bound) {
        if (bound <= 0) {
            throw new IllegalArgumentException("The bound of a random number must be positive, not " + bound + ".");
        }
        long value;
        do {
            value = nextLong() >>> 1;
        } while (value - value % bound > Long.MAX_VALUE - (bound - 1));
        return (int) (value % bound);
    }

    /** Returns the next 16 bytes as a UUID, with the bits of version 4 and of the RFC 9562 variant. */
    public UUID nextUuid() {
        return new UUID((nextLong() & ~0xF000L) | 0x4000L, (nextLong() & (-1L >>> 2)) | Long.MIN_VALUE);
    }
}
