package io.pbft.zookeeper;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * Splits a client's input into length-prefixed frames, and passes each on as a {@code byte[]}. A four-letter command that
 * arrives instead of the first frame is passed on as a {@code String}.
 */
final class FrameDecoder extends ByteToMessageDecoder {
    /** The frame limit, which follows ZooKeeper's default {@code jute.maxbuffer}. */
    private static final int FRAME_BYTES_MAX = 0xfffff - 1;

    /** Pausing the socket is not enough, because one read can contain thousands of requests for large nodes. */
    boolean paused;

    private boolean awaitingFirstFrame = true;

    /** Returns the memory of the input that has not been decoded. */
    int bufferedBytes() {
        return internalBuffer().capacity();
    }

    /** Unlike the inherited method, does not request more data if nothing was decoded, since reading may be paused. */
    @Override
    public void channelReadComplete(ChannelHandlerContext context) {
        discardSomeReadBytes();
        context.fireChannelReadComplete();
    }

    @Override
    protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) {
        if (paused || in.readableBytes() < Integer.BYTES) {
            return;
        }
        int length = in.getInt(in.readerIndex());
        if (length < 0 || length > FRAME_BYTES_MAX) {
            String word = in.toString(in.readerIndex(), Integer.BYTES, StandardCharsets.US_ASCII);
            in.skipBytes(in.readableBytes());
            if (awaitingFirstFrame && word.matches("[a-z]{4}")) {
                out.add(word);
            } else {
                context.fireExceptionCaught(new IOException(
                        "Invalid frame length " + length + " (the limit is " + FRAME_BYTES_MAX + " bytes)"));
            }
        } else if (in.readableBytes() >= Integer.BYTES + length) {
            awaitingFirstFrame = false;
            byte[] frame = new byte[length];
            in.skipBytes(Integer.BYTES).readBytes(frame);
            out.add(frame);
        }
    }
}
