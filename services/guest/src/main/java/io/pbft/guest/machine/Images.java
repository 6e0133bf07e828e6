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
     * An image whose blocks lie in {@code keySpaceId}. Each client has its own image names, so that no client can replace the
     * contents of another client's image.
     */
    record StoredImage(
            int client, Digest digest, long keySpaceId, int chunkCount, int receivedChunkCount, long announcedMillis) {
        StoredImage withProgress(int newReceived, long newAnnouncedMillis) {
            return new StoredImage(client, digest, keySpaceId, chunkCount, newReceived, newAnnouncedMillis);
        }

        void put(WireWriter out) {
            out.u32(client);
            out.digest(digest);
            out.i64(keySpaceId);
            out.u32(chunkCount);
            out.u32(receivedChunkCount);
            out.i64(announcedMillis);
        }

        static StoredImage read(WireReader in) {
            return new StoredImage(
                    FieldCodec.readNonNegativeInt(in, "client"),
                    in.digest("image"),
                    in.i64("space"),
                    FieldCodec.readNonNegativeInt(in, "chunks"),
                    FieldCodec.readNonNegativeInt(in, "received"),
                    in.i64("time"));
        }
    }

    private final State state;
    private final int client;
    private final List<StoredImage> storedImages = new ArrayList<>();

    Images(State state, int client) {
        this.state = state;
        this.client = client;
        state.get(Keys.IMAGES)
                .map(WireReader::ofViews)
                .ifPresent(in -> storedImages.addAll(
                        FieldCodec.readList(in, "images", GuestLimits.IMAGES_MAX, () -> StoredImage.read(in))));
    }

    /** Returns whether the image is already complete. */
    boolean announceUpload(GuestRequest.AnnounceImage request, long timeMillis) {
        expire(timeMillis);
        StoredImage image = find(request.image()).orElseGet(() -> {
            if (storedImages.size() >= GuestLimits.IMAGES_MAX) {
                throw new IllegalStateException("The cluster already stores " + GuestLimits.IMAGES_MAX
                        + " images. Remove a guest, or wait an hour for unused images to expire");
            }
            return new StoredImage(client, request.image(), KeySpaces.allocate(state), request.chunks(), 0, timeMillis);
        });
        if (image.chunkCount() != request.chunks()) {
            throw new IllegalArgumentException("An image of a different size was announced under this digest");
        }
        update(image.withProgress(image.receivedChunkCount(), timeMillis));
        return image.receivedChunkCount() == image.chunkCount();
    }

    void upload(GuestRequest.UploadChunk request) {
        StoredImage image = find(request.image()).orElseThrow(Images::missingImageException);
        if (request.index() >= image.chunkCount() || request.chunk().size() != GuestLimits.CHUNK_BYTES) {
            throw new IllegalArgumentException("The chunk does not fit the announced image");
        }
        int first = request.index() * PackedImage.BLOCKS_PER_CHUNK;
        if (state.get(Keys.imageBlock(image.keySpaceId(), first)).isEmpty()) {
            for (int i = 0; i < PackedImage.BLOCKS_PER_CHUNK; i++) {
                state.put(Keys.imageBlock(image.keySpaceId(), first + i), PackedImage.block(request.chunk(), i));
            }
            update(image.withProgress(image.receivedChunkCount() + 1, image.announcedMillis()));
            if (image.receivedChunkCount() + 1 == image.chunkCount() && !isValid(image)) {
                deleteIfUnused(request.image());
            }
        }
    }

    /** Checks an image once. A start that failed after reading the index could be repeated at no cost to the client. */
    private boolean isValid(StoredImage image) {
        try {
            var unused = new PackedImage(
                    image.chunkCount(),
                    index -> state.get(Keys.imageBlock(image.keySpaceId(), index))
                            .orElseThrow());
            return true;
        } catch (IllegalArgumentException | MalformedMessage e) {
            return false;
        }
    }

    StoredImage requireComplete(Digest digest) {
        return find(digest)
                .filter(image -> image.receivedChunkCount() == image.chunkCount())
                .orElseThrow(Images::missingImageException);
    }

    private static IllegalStateException missingImageException() {
        return new IllegalStateException("The image is incomplete, is invalid or has expired. Upload it again");
    }

    /** Deletes an image of this client, unless a guest uses it. */
    void deleteIfUnused(Digest digest) {
        find(digest).ifPresent(image -> deleteUnused(image::equals));
    }

    void expire(long timeMillis) {
        deleteUnused(image -> timeMillis - image.announcedMillis() >= RETENTION_MILLIS);
    }

    private void deleteUnused(Predicate<StoredImage> selected) {
        List<Long> used = GuestDefinition.imageKeySpaceIds(state);
        for (StoredImage image : List.copyOf(storedImages)) {
            if (selected.test(image) && !used.contains(image.keySpaceId())) {
                storedImages.remove(image);
                KeySpaces.discard(state, image.keySpaceId());
                save();
            }
        }
    }

    private Optional<StoredImage> find(Digest digest) {
        return storedImages.stream()
                .filter(image -> image.client() == client && image.digest().equals(digest))
                .findFirst();
    }

    private void update(StoredImage image) {
        storedImages.removeIf(old -> old.keySpaceId() == image.keySpaceId());
        storedImages.add(image);
        save();
    }

    private void save() {
        if (storedImages.isEmpty()) {
            state.delete(Keys.IMAGES);
        } else {
            state.put(
                    Keys.IMAGES,
                    FieldCodec.encode(out -> FieldCodec.putList(out, storedImages, image -> image.put(out))));
        }
    }
}
