package io.pbft.guest.wire;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;

/** An operation of the guest service. All of them are ordered. Unless stated otherwise, the result is empty. */
public sealed interface GuestRequest {
    /** The name of the service in a cluster. */
    String SERVICE = "guest";

    /** The key prefix with which administrators permit a client to create guests. All event keys start with it. */
    Bytes PERMISSION_PREFIX = Bytes.utf8("pbft/guests");

    /** Writes the request's code and fields. */
    void put(WireWriter out);

    default Bytes encode() {
        return FieldCodec.encode(this::put);
    }

    /** A request that manages images or guests. It requires the permission to create guests. */
    sealed interface Management extends GuestRequest {}

    /** Announces an upload. The result is a flag that is set if the caller has already uploaded the whole image. */
    record AnnounceImage(Digest image, int chunks) implements Management {
        public AnnounceImage {
            if (chunks < 1) {
                throw new IllegalArgumentException("An image has at least one chunk");
            }
        }

        @Override
        public void put(WireWriter out) {
            out.u8(0);
            out.digest(image);
            out.u32(chunks);
        }
    }

    /** Stores one chunk of an announced image. Chunks may arrive in any order. */
    record UploadChunk(Digest image, int index, Bytes chunk) implements Management {
        @Override
        public void put(WireWriter out) {
            out.u8(1);
            out.digest(image);
            out.u32(index);
            out.bytes(chunk);
        }
    }

    /**
     * Creates a guest that the caller owns. The result is a flag. If it is not set, a rate limit has prevented the start,
     * and the request should be sent again.
     */
    record Start(String name, LaunchSpec launch) implements Management {
        @Override
        public void put(WireWriter out) {
            putCodeAndName(out, 2, name);
            launch.put(out);
        }
    }

    /**
     * Delivers socket input, runs the guest and returns a {@link StepResult}. A session is a forwarder's sequence of
     * steps, and owns the connections that they open.
     *
     * @param session a random number that identifies the session, or 0 to run the guest without connections
     * @param number the position of this step in the session, starting at 0. The first step has no inputs
     * @param inputs at most one input per connection, in the order of their arrival
     * @param blockedConnections the connections whose clients cannot receive more output now
     * @param endsSession whether to end the session and close its connections
     */
    record Step(
            String name,
            long session,
            long number,
            List<SocketInput> inputs,
            List<Integer> blockedConnections,
            boolean endsSession)
            implements GuestRequest {
        public Step {
            inputs = List.copyOf(inputs);
            blockedConnections = List.copyOf(blockedConnections);
            if (inputs.stream().mapToInt(SocketInput::connection).distinct().count() < inputs.size()) {
                throw new IllegalArgumentException("A step has at most one input per connection");
            }
            if (inputs.stream().mapToLong(input -> input.data().size()).sum() > GuestLimits.STEP_BYTES_MAX) {
                throw new IllegalArgumentException("A step carries at most " + GuestLimits.STEP_BYTES_MAX + " bytes");
            }
            // A first step that is sent again after its session has expired would repeat its input.
            if ((session == 0 || number == 0) && !inputs.isEmpty()) {
                throw new IllegalArgumentException("A step with input needs an established session");
            }
        }

        /** Returns a step that only lets the guest run. */
        public static Step idle(String name) {
            return new Step(name, 0, 0, List.of(), List.of(), false);
        }

        @Override
        public void put(WireWriter out) {
            putCodeAndName(out, 3, name);
            out.i64(session);
            out.i64(number);
            FieldCodec.putList(out, inputs, input -> input.put(out));
            FieldCodec.putList(out, blockedConnections, out::u32);
            out.bool(endsSession);
        }

        private static Step read(WireReader in) {
            return new Step(
                    readName(in),
                    in.signedI64("session"),
                    in.i64("number"),
                    FieldCodec.readList(in, "inputs", GuestLimits.STEP_CONNECTIONS_MAX, () -> SocketInput.read(in)),
                    FieldCodec.readList(
                            in,
                            "blocked",
                            GuestLimits.CONNECTIONS_MAX,
                            () -> FieldCodec.readNonNegativeInt(in, "blocked")),
                    in.bool("last"));
        }
    }

    /** Sends SIGTERM and disables automatic restarts. Only for the owner and client 0. */
    record Stop(String name) implements Management {
        @Override
        public void put(WireWriter out) {
            putCodeAndName(out, 4, name);
        }
    }

    /**
     * Replaces the process without warning. It loses its memory and keeps its writable files. Only for the owner. The
     * result is the same flag as for {@link Start}.
     */
    record Restart(String name, LaunchSpec changes) implements Management {
        @Override
        public void put(WireWriter out) {
            putCodeAndName(out, 5, name);
            changes.put(out);
        }
    }

    /** Deletes a guest immediately. Only for the owner and client 0. */
    record Remove(String name) implements Management {
        @Override
        public void put(WireWriter out) {
            putCodeAndName(out, 6, name);
        }
    }

    /** Frees some of the space of removed guests and images. The result is a flag that is set if more remains. */
    record CollectGarbage() implements Management {
        @Override
        public void put(WireWriter out) {
            out.u8(7);
        }
    }

    /** A request that changes no guest. */
    sealed interface Inspection extends GuestRequest {}

    /** Returns the names of all guests. */
    record ListGuests() implements Inspection {
        @Override
        public void put(WireWriter out) {
            out.u8(8);
        }
    }

    /** Returns a {@link GuestStatus}. */
    record Status(String name) implements Inspection {
        @Override
        public void put(WireWriter out) {
            putCodeAndName(out, 9, name);
        }
    }

    /** Returns the end of the guest's standard output and standard error. Only for the owner. */
    record ReadLog(String name) implements Inspection {
        @Override
        public void put(WireWriter out) {
            putCodeAndName(out, 10, name);
        }
    }

    /**
     * Returns a flag that is set if the file exists, and {@link GuestLimits#STEP_BYTES_MAX} bytes of it, or fewer at its
     * end. Only for the owner.
     */
    record ReadFile(String name, String path, long position) implements Inspection {
        @Override
        public void put(WireWriter out) {
            putCodeAndName(out, 11, name);
            FieldCodec.putText(out, path);
            out.i64(position);
        }
    }

    /** Returns the key of the event that notifies a session of output that a step of another session produced. */
    static Bytes outputEventKey(long session) {
        return PERMISSION_PREFIX.concat(FieldCodec.encode(out -> out.i64(session)));
    }

    /** Decodes untrusted bytes. The request shares memory with them. */
    static GuestRequest decode(Bytes bytes) {
        return FieldCodec.decode(bytes, in -> switch (in.u8("request", 11)) {
            case 0 -> new AnnounceImage(in.digest("image"), in.u32("chunks", GuestLimits.CHUNKS_MAX));
            case 1 ->
                new UploadChunk(
                        in.digest("image"),
                        FieldCodec.readNonNegativeInt(in, "index"),
                        in.bytes("chunk", GuestLimits.CHUNK_BYTES));
            case 2 -> new Start(readName(in), LaunchSpec.read(in));
            case 3 -> Step.read(in);
            case 4 -> new Stop(readName(in));
            case 5 -> new Restart(readName(in), LaunchSpec.read(in));
            case 6 -> new Remove(readName(in));
            case 7 -> new CollectGarbage();
            case 8 -> new ListGuests();
            case 9 -> new Status(readName(in));
            case 10 -> new ReadLog(readName(in));
            default -> new ReadFile(readName(in), FieldCodec.readText(in, "path"), in.i64("position"));
        });
    }

    private static void putCodeAndName(WireWriter out, int code, String name) {
        out.u8(code);
        FieldCodec.putText(out, GuestLimits.requireName(name));
    }

    private static String readName(WireReader in) {
        return GuestLimits.requireName(FieldCodec.readText(in, "name"));
    }
}
