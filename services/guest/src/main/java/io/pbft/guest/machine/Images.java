package io.pbft.guest.machine;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Digest;
import io.pbft.guest.image.PackedImage;
import io.pbft.guest.wire.FieldCodec;
import io.pbft.guest.wire.GuestLimits;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * The uploaded images, as seen by one operation. A stored block never changes. One state entry lists all images, because a
 * scan would also visit the images that were deleted since the last checkpoint.
 */
final class Images {
    /** How long an image that no guest uses is retained after its upload was announced. */
    static final long RETENTION_MILLIS = 3_600_000;

    /**
     * An image whose blocks lie in {@code space}. Each client has its own image names, so that no client can replace the
     * contents of another client's image.
     */
    record StoredImage(int client, Digest digest, long space, int chunks, int received, long announcedMillis) {
        StoredImage with(int newReceived, long newAnnouncedMillis) {
            return new StoredImage(client, digest, space, chunks, newReceived, newAnnouncedMillis);
        }

        void put(WireWriter out) {
            out.u32(client);
            out.digest(digest);
            out.i64(space);
            out.u32(chunks);
            out.u32(received);
            out.i64(announcedMillis);
        }

        static StoredImage read(WireReader in) {
            return new StoredImage(
                    FieldCodec.number(in, "client"),
                    in.digest("image"),
                    in.i64("space"),
                    FieldCodec.number(in, "chunks"),
                    FieldCodec.number(in, "received"),
                    in.i64("time"));
        }
    }

    private final State state;
    private final int client;
    private final List<StoredImage> all = new ArrayList<>();

    Images(State state, int client) {
        this.state = state;
        this.client = client;
        state.get(Keys.IMAGES)
                .map(WireReader::ofViews)
                .ifPresent(in ->
                        all.addAll(FieldCodec.list(in, "images", GuestLimits.IMAGES_MAX, () -> StoredImage.read(in))));
    }

    /** Returns whether the image is already complete. */
    boolean prepare(GuestRequest.Prepare request, long timeMillis) {
        expire(timeMillis);
        StoredImage image = find(request.image()).orElseGet(() -> {
            if (all.size() >= GuestLimits.IMAGES_MAX) {
                throw new IllegalStateException("The cluster already stores " + GuestLimits.IMAGES_MAX
                        + " images. Remove a guest, or wait an hour for unused images to expire");
            }
            return new StoredImage(client, request.image(), KeySpaces.allocate(state), request.chunks(), 0, timeMillis);
        });
        if (image.chunks() != request.chunks()) {
            throw new IllegalArgumentException("An image of a different size was announced under this digest");
        }
        update(image.with(image.received(), timeMillis));
        return image.received() == image.chunks();
    }

    void upload(GuestRequest.Upload request) {
        StoredImage image = find(request.image()).orElseThrow(Images::missing);
        if (request.index() >= image.chunks() || request.chunk().size() != GuestLimits.CHUNK_BYTES) {
            throw new IllegalArgumentException("The chunk does not fit the announced image");
        }
        int first = request.index() * PackedImage.BLOCKS_PER_CHUNK;
        if (state.get(Keys.imageBlock(image.space(), first)).isEmpty()) {
            for (int i = 0; i < PackedImage.BLOCKS_PER_CHUNK; i++) {
                state.put(Keys.imageBlock(image.space(), first + i), PackedImage.block(request.chunk(), i));
            }
            update(image.with(image.received() + 1, image.announcedMillis()));
            if (image.received() + 1 == image.chunks() && !isValid(image)) {
                release(request.image());
            }
        }
    }

    /** Checks an image once. A start that failed after reading the index could be repeated at no cost to the client. */
    private boolean isValid(StoredImage image) {
        try {
            var unused = new PackedImage(
                    image.chunks(),
                    index -> state.get(Keys.imageBlock(image.space(), index)).orElseThrow());
            return true;
        } catch (IllegalArgumentException | MalformedMessage e) {
            return false;
        }
    }

    StoredImage complete(Digest digest) {
        return find(digest).filter(image -> image.received() == image.chunks()).orElseThrow(Images::missing);
    }

    private static IllegalStateException missing() {
        return new IllegalStateException("The image is incomplete, is invalid or has expired. Upload it again");
    }

    /** Deletes an image of this client, unless a guest uses it. */
    void release(Digest digest) {
        find(digest).ifPresent(image -> deleteUnused(image::equals));
    }

    void expire(long timeMillis) {
        deleteUnused(image -> timeMillis - image.announcedMillis() >= RETENTION_MILLIS);
    }

    private void deleteUnused(Predicate<StoredImage> selected) {
        List<Long> used = GuestDefinition.imageSpaces(state);
        for (StoredImage image : List.copyOf(all)) {
            if (selected.test(image) && !used.contains(image.space())) {
                all.remove(image);
                KeySpaces.discard(state, image.space());
                save();
            }
        }
    }

    private Optional<StoredImage> find(Digest digest) {
        return all.stream()
                .filter(image -> image.client() == client && image.digest().equals(digest))
                .findFirst();
    }

    private void update(StoredImage image) {
        all.removeIf(old -> old.space() == image.space());
        all.add(image);
        save();
    }

    private void save() {
        if (all.isEmpty()) {
            state.delete(Keys.IMAGES);
        } else {
            state.put(Keys.IMAGES, FieldCodec.encode(out -> FieldCodec.putList(out, all, image -> image.put(out))));
        }
    }
}
