package io.pbft.guest.machine;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.guest.linux.KernelVersion;
import io.pbft.guest.linux.Program;
import io.pbft.guest.wire.FieldCodec;
import io.pbft.guest.wire.GuestLimits;
import io.pbft.guest.wire.LaunchSpec;
import java.util.List;
import java.util.stream.Stream;

/**
 * The part of a guest's record that only its owner changes.
 *
 * @param keySpaceId contains the guest's snapshot and log
 */
record GuestDefinition(int owner, long keySpaceId, long imageKeySpaceId, int imageChunkCount, LaunchSpec launch) {
    private static final int IMAGE_SPACE_OFFSET = Integer.BYTES + Long.BYTES;

    static GuestDefinition of(StateView state, String name) {
        return state.get(Keys.definition(name)).map(GuestDefinition::decode).orElseThrow(() -> notFoundException(name));
    }

    static IllegalArgumentException notFoundException(String name) {
        return new IllegalArgumentException("There is no guest named " + name);
    }

    static List<String> names(StateView state) {
        return entries(state)
                .map(entry -> entry.key()
                        .slice(Keys.DEFINITIONS.size(), entry.key().size())
                        .toUtf8())
                .toList();
    }

    /** Does not decode the definitions, which can be long, because a request that fails afterwards is not charged. */
    static List<Long> imageKeySpaceIds(StateView state) {
        return entries(state)
                .map(entry -> entry.value().getLong(IMAGE_SPACE_OFFSET))
                .toList();
    }

    private static Stream<StateView.Entry> entries(StateView state) {
        return state.scan(Keys.DEFINITIONS, Bytes.EMPTY, GuestLimits.GUESTS_MAX).stream();
    }

    Program program(KernelVersion version) {
        return new Program(launch.argv(), launch.env(), launch.memoryBytes(), GuestLimits.FILE_BYTES_MAX, version);
    }

    Bytes encode() {
        return FieldCodec.encode(out -> {
            out.u32(owner);
            out.i64(keySpaceId);
            out.i64(imageKeySpaceId);
            out.u32(imageChunkCount);
            launch.put(out);
        });
    }

    static GuestDefinition decode(Bytes bytes) {
        return FieldCodec.decode(
                bytes,
                in -> new GuestDefinition(
                        FieldCodec.readNonNegativeInt(in, "owner"),
                        in.i64("space"),
                        in.i64("image"),
                        FieldCodec.readNonNegativeInt(in, "chunks"),
                        LaunchSpec.read(in)));
    }
}
