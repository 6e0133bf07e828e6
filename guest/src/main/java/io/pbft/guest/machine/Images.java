package io.pbft.guest.machine;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.guest.image.PackedImage;
import io.pbft.guest.wire.Fields;
import io.pbft.guest.wire.GuestLimits;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.protocol.MalformedMessage;
import java.util.List;
import java.util.Optional;

/** The uploaded images, as seen by one operation. A stored chunk never changes. */
final class Images {
    /** How long an image that no guest uses is retained after its upload was announced. */
    static final long RETENTION_MILLIS = 3_600_000;

    /** An image whose chunks lie in {@code space}. */
    record Stored(long space, int chunks, int received, long announcedMillis) {
        Bytes encode() {
            return Fields.encode(out -> {
                out.i64(space);
                out.u32(chunks);
                out.u32(received);
                out.i64(announcedMillis);
            });
        }

        static Stored decode(Bytes bytes) {
            return Fields.decode(
                    bytes,
                    in -> new Stored(
                            in.i64("space"),
                            Fields.number(in, "chunks"),
                            Fields.number(in, "received"),
                            in.i64("time")));
        }
    }

    private final State state;
    private final int client;

    Images(State state, int client) {
        this.state = state;
        this.client = client;
    }

    /** Returns whether the image is already complete. */
    boolean prepare(GuestRequest.Prepare request, long timeMillis) {
        expire(timeMillis);
        Stored image = find(request.image()).orElseGet(() -> {
            if (all().size() >= GuestLimits.IMAGES_MAX) {
                throw new IllegalStateException("The cluster already stores " + GuestLimits.IMAGES_MAX
                        + " images. Remove a guest, or wait an hour for unused images to expire");
            }
            return new Stored(Spaces.allocate(state), request.chunks(), 0, timeMillis);
        });
        if (image.chunks() != request.chunks()) {
            throw new IllegalArgumentException("An image of a different size was announced under this digest");
        }
        save(request.image(), new Stored(image.space(), image.chunks(), image.received(), timeMillis));
        return image.received() == image.chunks();
    }

    void upload(GuestRequest.Upload request) {
        Stored image = find(request.image()).orElseThrow(Images::missing);
        if (request.index() >= image.chunks() || request.chunk().size() != GuestLimits.CHUNK_BYTES) {
            throw new IllegalArgumentException("The chunk does not fit the announced image");
        }
        Bytes key = Keys.chunk(image.space(), request.index());
        if (state.get(key).isEmpty()) {
            state.put(key, request.chunk());
            Stored updated = new Stored(image.space(), image.chunks(), image.received() + 1, image.announcedMillis());
            save(request.image(), updated);
            if (updated.received() == updated.chunks() && !isValid(updated)) {
                release(request.image());
            }
        }
    }

    /** Checks an image once. A start that failed after reading the index could be repeated at no cost to the client. */
    private boolean isValid(Stored image) {
        try {
            var unused = new PackedImage(
                    image.chunks(),
                    index -> state.get(Keys.chunk(image.space(), index)).orElseThrow());
            return true;
        } catch (IllegalArgumentException | MalformedMessage e) {
            return false;
        }
    }

    Stored complete(Digest digest) {
        return find(digest).filter(image -> image.received() == image.chunks()).orElseThrow(Images::missing);
    }

    private static IllegalStateException missing() {
        return new IllegalStateException("The image is incomplete, is invalid or has expired. Upload it again");
    }

    /** Deletes an image of this client, unless a guest uses it. */
    void release(Digest digest) {
        find(digest).ifPresent(image -> deleteIfUnused(Keys.image(client, digest), image, usedSpaces()));
    }

    void expire(long timeMillis) {
        List<Long> used = usedSpaces();
        for (StateView.Entry entry : all()) {
            Stored image = Stored.decode(entry.value());
            if (timeMillis - image.announcedMillis() >= RETENTION_MILLIS) {
                deleteIfUnused(entry.key(), image, used);
            }
        }
    }

    private List<Long> usedSpaces() {
        return Definition.all(state).values().stream()
                .map(Definition::imageSpace)
                .toList();
    }

    private void deleteIfUnused(Bytes key, Stored image, List<Long> used) {
        if (!used.contains(image.space())) {
            state.delete(key);
            Spaces.discard(state, image.space());
        }
    }

    private List<StateView.Entry> all() {
        return state.scan(Keys.IMAGES, Bytes.EMPTY, GuestLimits.IMAGES_MAX);
    }

    private Optional<Stored> find(Digest digest) {
        return state.get(Keys.image(client, digest)).map(Stored::decode);
    }

    private void save(Digest digest, Stored image) {
        state.put(Keys.image(client, digest), image.encode());
    }
}
