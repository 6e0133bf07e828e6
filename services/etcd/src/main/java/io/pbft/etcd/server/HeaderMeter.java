package io.pbft.etcd.server;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.http.DefaultHttpHeadersFactory;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.codec.http.LastHttpContent;
import io.pbft.transport.BufferLimit;

/**
 * Limits the header fields of an incomplete HTTP/1.1 request, and counts them against the connection's account. Netty
 * limits only their text, but 8 KiB of short fields would occupy half a MiB. This handler follows the decoder.
 */
final class HeaderMeter extends ChannelInboundHandlerAdapter {
    /** The limit of common proxies and servers. It includes the trailers. */
    static final int FIELDS_MAX = 100;

    /** The objects of a field, without its text. */
    private static final int FIELD_BYTES = 160;

    private final BufferLimit.Account account;
    private int fields;
    private int bytes;
    private int accountedBytes;

    HeaderMeter(BufferLimit.Account account) {
        this.account = account;
    }

    HttpServerCodec newCodec() {
        return new HttpServerCodec(new HttpDecoderConfig()
                .setHeadersFactory(metered(DefaultHttpHeadersFactory.headersFactory()))
                .setTrailersFactory(metered(DefaultHttpHeadersFactory.trailersFactory())));
    }

    private DefaultHttpHeadersFactory metered(DefaultHttpHeadersFactory standard) {
        return standard.withNameValidator(name -> {
                    standard.getNameValidator().validateName(name);
                    if (++fields > FIELDS_MAX) {
                        throw new IllegalArgumentException("too many header fields");
                    }
                    bytes += FIELD_BYTES + name.length();
                })
                .withValueValidator(value -> {
                    standard.getValueValidator().validate(value);
                    bytes += value.length();
                });
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object part) {
        if (part instanceof HttpRequest head) {
            bytes += head.uri().length();
        }
        if (part instanceof LastHttpContent
                || ((HttpObject) part).decoderResult().isFailure()) {
            // The aggregator may add a Content-Length, which must count for neither this request nor the next one.
            fields = 0;
            context.fireChannelRead(part);
            fields = 0;
            bytes = 0;
        } else {
            context.fireChannelRead(part);
        }
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext context) {
        account.add((long) bytes - accountedBytes);
        accountedBytes = bytes;
        context.fireChannelReadComplete();
    }
}
