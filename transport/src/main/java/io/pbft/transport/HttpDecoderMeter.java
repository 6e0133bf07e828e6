package io.pbft.transport;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.http.DefaultHttpHeadersFactory;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpServerCodec;
import java.util.function.LongConsumer;

/**
 * Estimates the memory of a connection's HTTP decoder and of the parts that it emits. Large or numerous headers can occupy
 * more memory than a body. This handler precedes the decoder in the pipeline.
 */
@SuppressWarnings("exports") // Only HTTP listeners use this class, and they require Netty's HTTP codec themselves.
public final class HttpDecoderMeter extends ChannelInboundHandlerAdapter {
    /** The objects of a header field and of a decoded part, without their text. */
    private static final int FIELD_BYTES = 160;

    private static final int PART_BYTES = 384;

    private final int headerBytesMax;
    private final LongConsumer onChange;

    // The bytes and header fields that have arrived since the last decoded part.
    private int pendingBytes;
    private int pendingFields;

    private int pendingBytesPeak;
    private long reportedBytes;

    /**
     * @param headerBytesMax the limit for the request line, and for all header fields together
     * @param onChange receives each change of the decoder's memory, in bytes
     */
    public HttpDecoderMeter(int headerBytesMax, LongConsumer onChange) {
        this.headerBytesMax = headerBytesMax;
        this.onChange = onChange;
    }

    public HttpServerCodec newCodec() {
        HttpDecoderConfig config = new HttpDecoderConfig()
                .setMaxInitialLineLength(headerBytesMax)
                .setMaxHeaderSize(headerBytesMax)
                .setHeadersFactory(countFields(DefaultHttpHeadersFactory.headersFactory()))
                .setTrailersFactory(countFields(DefaultHttpHeadersFactory.trailersFactory()));
        // The listener limits the pipelined requests itself.
        return new HttpServerCodec(config, Integer.MAX_VALUE);
    }

    private DefaultHttpHeadersFactory countFields(DefaultHttpHeadersFactory standard) {
        return standard.withNameValidator(name -> {
            standard.getNameValidator().validateName(name);
            pendingFields++;
        });
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object data) {
        // The decoder discards all input after a head that exceeds its limits.
        pendingBytes = Math.min(2 * headerBytesMax, pendingBytes + ((ByteBuf) data).readableBytes());
        context.fireChannelRead(data);
        // The decoder copies each line into a buffer that never shrinks.
        pendingBytesPeak = Math.max(pendingBytesPeak, pendingBytes);
        long bytes = 2L * pendingBytesPeak + pendingBytes + (long) FIELD_BYTES * pendingFields;
        onChange.accept(bytes - reportedBytes);
        reportedBytes = bytes;
    }

    /** Returns the size of the part that the decoder has just emitted, for which the caller becomes responsible. */
    public int takePart() {
        int bytes = PART_BYTES + pendingBytes + FIELD_BYTES * pendingFields;
        pendingBytes = 0;
        pendingFields = 0;
        return bytes;
    }
}
