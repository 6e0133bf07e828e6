package io.pbft.guest.machine;

import io.pbft.crypto.Bytes;
import java.nio.ByteBuffer;

/**
 * The layout of the service's state. The bulk data of each guest and image lies in a <em>space</em>, which is a key range
 * with a number that is never reused. A space can therefore be deleted gradually.
 */
final class Keys {
    static final Bytes BATCH_BUDGET = Bytes.utf8("b");
    static final Bytes DEFINITIONS = Bytes.utf8("d");
    static final Bytes IMAGES = Bytes.utf8("i");
    static final Bytes NEXT_KEY_SPACE_ID = Bytes.utf8("n");
    static final Bytes HEAP_QUOTA = Bytes.utf8("q");
    static final Bytes GARBAGE_QUEUE = Bytes.utf8("x");

    private Keys() {}

    static Bytes definition(String name) {
        return DEFINITIONS.concat(Bytes.utf8(name));
    }

    static Bytes guestProgress(String name) {
        return Bytes.utf8("h" + name);
    }

    /** Returns the key of an element in the queue of discarded spaces. {@link #GARBAGE_QUEUE} describes that queue. */
    static Bytes garbageQueueEntry(long position) {
        return GARBAGE_QUEUE.concat(
                Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(position).array()));
    }

    static Bytes keySpacePrefix(long space) {
        return Bytes.wrap(keyBufferInSpace(space, 0).array());
    }

    static Bytes imageBlock(long space, int index) {
        return Bytes.wrap(keyBufferInSpace(space, Integer.BYTES).putInt(index).array());
    }

    static Bytes logEntry(long space, int index) {
        return Bytes.wrap(keyBufferInSpace(space, 1 + Integer.BYTES)
                .put((byte) 'l')
                .putInt(index)
                .array());
    }

    /** Returns the key of a snapshot entry. The guest's kernel defines {@code key}. */
    static Bytes snapshot(long space, byte[] key) {
        return Bytes.wrap(
                keyBufferInSpace(space, 1 + key.length).put((byte) 'm').put(key).array());
    }

    private static ByteBuffer keyBufferInSpace(long space, int remaining) {
        return ByteBuffer.allocate(1 + Long.BYTES + remaining).put((byte) 's').putLong(space);
    }
}
