package io.pbft.etcd.codec;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.frontend.Upload;
import java.util.ArrayList;
import java.util.List;

/** One operation or query of the cluster. Its result is a list of {@link Result results}. */
public sealed interface Command {
    /**
     * Runs independent calls in order. If the result or the work budget is used up, there are fewer results than calls.
     * The remaining calls have not run, and the front end sends them again.
     */
    record Batch(List<Call> calls) implements Command {}

    /** Stores one part of a large call. Each front end uploads one call at a time. */
    record UploadPart(long frontEndId, int index, Bytes content) implements Command {}

    /**
     * Runs a large call.
     *
     * @param prefix the bytes before the uploaded parts. They fill the command, which thereby pays for reading the parts
     * @param digest the digest of the call. It prevents a delayed part of an abandoned upload from changing this call
     */
    record FinishUpload(long frontEndId, Bytes prefix, int partCount, Digest digest) implements Command {}

    /** Encodes a {@link Batch} of calls that {@link CallCodec} has already encoded. */
    static Bytes encodeBatch(List<Bytes> calls) {
        WireWriter out = WireWriter.scratch();
        out.u8(0);
        out.u32(calls.size());
        calls.forEach(out::raw);
        return out.toBytes();
    }

    /** Encodes a {@link UploadPart}. */
    static Bytes encodeUploadPart(long frontEnd, int index, Bytes content) {
        WireWriter out = WireWriter.scratch();
        out.u8(1);
        out.i64(frontEnd);
        out.u32(index);
        out.bytes(content);
        return out.toBytes();
    }

    /** Encodes a {@link FinishUpload}. */
    static Bytes encodeFinishUpload(long frontEnd, Bytes start, int parts, Digest digest) {
        WireWriter out = WireWriter.scratch();
        out.u8(2);
        out.i64(frontEnd);
        out.bytes(start);
        out.u32(parts);
        out.digest(digest);
        return out.toBytes();
    }

    /**
     * Decodes untrusted bytes. The command shares memory with them.
     *
     * @throws MalformedMessage if the bytes are invalid
     */
    static Command decode(Bytes encoded) {
        WireReader in = WireReader.ofViews(encoded);
        Command command = switch (in.u8("command", 2)) {
            case 0 -> {
                int count = in.elementCount("calls", EtcdLimits.CALLS_MAX, 1);
                List<Call> calls = new ArrayList<>(count);
                for (int i = 0; i < count; i++) {
                    calls.add(CallCodec.read(in));
                }
                yield new Batch(calls);
            }
            case 1 ->
                new UploadPart(
                        in.i64("speaker"),
                        in.u32("index", Upload.PARTS_MAX - 1),
                        in.bytes("content", EtcdLimits.COMMAND_BYTES_MAX));
            default ->
                new FinishUpload(
                        in.i64("speaker"), readPrefix(in), in.u32("parts", Upload.PARTS_MAX), in.digest("digest"));
        };
        in.requireEnd();
        return command;
    }

    private static Bytes readPrefix(WireReader in) {
        int size = EtcdLimits.COMMAND_BYTES_MAX;
        Bytes start = in.bytes("start", size);
        if (start.size() != size) {
            throw in.malformed(MalformedMessage.Reason.OUT_OF_RANGE, "start", size + " bytes", start.size());
        }
        return start;
    }
}
