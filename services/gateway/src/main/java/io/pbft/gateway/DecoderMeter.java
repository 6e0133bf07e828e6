package io.pbft.gateway;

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
final class DecoderMeter extends ChannelInboundHandlerAdapter {
    private static final int HEADER_BYTES_MAX = 32 << 10;

    /** The objects of a header field and of a decoded part, without their text. */
    private static final int FIELD_BYTES = 160;

    private static final int PART_BYTES = 384;

    private final LongConsumer onChange;

    // The bytes and header fields that have arrived since the last decoded part.
    private int pendingBytes;
    private int pendingFields;

    private int pendingBytesPeak;
    private long reportedBytes;

    /** @param onChange receives each change of the decoder's memory, in bytes */
    DecoderMeter(LongConsumer onChange) {
        this.onChange = onChange;
    }

    HttpServerCodec newCodec() {
        HttpDecoderConfig config = new HttpDecoderConfig()
                .setMaxInitialLineLength(HEADER_BYTES_MAX)
                .setMaxHeaderSize(HEADER_BYTES_MAX)
                .setHeadersFactory(countFields(DefaultHttpHeadersFactory.headersFactory()))
                .setTrailersFactory(countFields(DefaultHttpHeadersFactory.trailersFactory()));
        // Connection limits the pipelined requests by pausing its reads.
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
        pendingBytes = Math.min(2 * HEADER_BYTES_MAX, pendingBytes + ((ByteBuf) data).readableBytes());
        context.fireChannelRead(data);
        // The decoder copies each line into a buffer that never shrinks.
        pendingBytesPeak = Math.max(pendingBytesPeak, pendingBytes);
        long bytes = 2L * pendingBytesPeak + pendingBytes + (long) FIELD_BYTES * pendingFields;
        onChange.accept(bytes - reportedBytes);
        reportedBytes = bytes;
    }

    /** Returns the size of the part that the decoder has just emitted, for which the caller becomes responsible. */
    int takePart() {
        int bytes = PART_BYTES + pendingBytes + FIELD_BYTES * pendingFields;
        pendingBytes = 0;
        pendingFields = 0;
        return bytes;
    }
}
