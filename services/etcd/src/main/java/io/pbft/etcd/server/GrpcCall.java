package io.pbft.etcd.server;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2Stream;
import io.netty.handler.codec.http2.ReadOnlyHttp2Headers;
import io.netty.util.AsciiString;
import io.pbft.etcd.rpc.GrpcStatusCode;
import io.pbft.etcd.rpc.Method;
import io.pbft.etcd.rpc.RpcException;
import io.pbft.etcd.wire.MalformedMessageException;
import io.pbft.etcd.wire.Protobuf;
import io.pbft.transport.BufferLimit;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** A gRPC call on an HTTP/2 stream. Each message is preceded by a compression flag and a four-byte length. */
final class GrpcCall extends ServerCall {
    static final AsciiString CONTENT_TYPE = AsciiString.cached("application/grpc");

    private static final int PREFIX_BYTES = 5;

    /** A status message can quote the request, and clients limit the size of headers. */
    private static final int STATUS_CHARS_MAX = 1_000;

    private static final AsciiString STATUS_HEADER = AsciiString.cached("grpc-status");
    private static final Http2Headers RESPONSE_HEADERS = ReadOnlyHttp2Headers.serverHeaders(
            false, HttpResponseStatus.OK.codeAsText(), HttpHeaderNames.CONTENT_TYPE, CONTENT_TYPE);
    private static final Http2Headers SUCCESS_TRAILERS =
            ReadOnlyHttp2Headers.trailers(false, STATUS_HEADER, AsciiString.cached("0"));

    private static final String TIMEOUT_UNIT_LETTERS = "numSMH";
    private static final Pattern TIMEOUT_PATTERN = Pattern.compile("(\\d{1,8})([" + TIMEOUT_UNIT_LETTERS + "])");
    private static final List<TimeUnit> TIMEOUT_UNITS = List.of(
            TimeUnit.NANOSECONDS,
            TimeUnit.MICROSECONDS,
            TimeUnit.MILLISECONDS,
            TimeUnit.SECONDS,
            TimeUnit.MINUTES,
            TimeUnit.HOURS);

    private final GrpcConnection connection;
    private final Http2Stream stream;

    /** Received bytes that are not decoded yet. The buffer is on the heap and needs no release. */
    private ByteBuf input = Unpooled.EMPTY_BUFFER;

    /** Received bytes that still count against the stream's flow-control window. */
    private int unreleasedWindowBytes;

    /** The memory of {@link #input} that the connection's account includes. */
    private int accountedBytes;

    private boolean inputEnded;
    private boolean headersWritten;

    GrpcCall(
            ServerContext endpoint,
            BufferLimit.Account account,
            Method method,
            GrpcConnection connection,
            Http2Stream stream) {
        super(endpoint, account, method);
        this.connection = connection;
        this.stream = stream;
    }

    void applyTimeout(CharSequence header) {
        Matcher timeout = TIMEOUT_PATTERN.matcher(header);
        if (timeout.matches()) {
            TimeUnit unit = TIMEOUT_UNITS.get(TIMEOUT_UNIT_LETTERS.indexOf(timeout.group(2)));
            expireAfter(unit.toNanos(Long.parseLong(timeout.group(1))));
        } else {
            finish(new RpcException(GrpcStatusCode.INTERNAL, "malformed grpc-timeout: " + header));
        }
    }

    void receive(ByteBuf data, boolean last) {
        if (!input.isReadable()) {
            input = Unpooled.buffer(data.readableBytes());
        }
        unreleasedWindowBytes += data.readableBytes();
        input.discardSomeReadBytes().writeBytes(data, data.readerIndex(), data.readableBytes());
        inputEnded = last;
        advance();
        trimInput();
    }

    /** Frees the input buffer if it is no longer needed, and updates the connection's account. */
    void trimInput() {
        if (hasEnded() || !input.isReadable()) {
            input = Unpooled.EMPTY_BUFFER;
        }
        account.add((long) input.capacity() - accountedBytes);
        accountedBytes = input.capacity();
    }

    void endRequests() {
        inputEnded = true;
        advance();
    }

    @Override
    @Nullable
    Object nextRequest(Class<?> type) {
        if (input.readableBytes() >= PREFIX_BYTES) {
            if (input.getByte(input.readerIndex()) != 0) {
                throw RpcException.unsupported("compression");
            }
            long length = input.getUnsignedInt(input.readerIndex() + 1);
            if (length > MESSAGE_BYTES_MAX) {
                throw tooLargeException(length);
            }
            if (input.readableBytes() >= PREFIX_BYTES + length) {
                admit((int) length);
                return decode(type, (int) length);
            }
        }
        if (inputEnded && input.isReadable()) {
            throw new RpcException(GrpcStatusCode.INTERNAL, "unexpected EOF");
        }
        // The window reopens only when the call needs more input. This applies backpressure to the client.
        int bytes = unreleasedWindowBytes;
        unreleasedWindowBytes = 0;
        connection.releaseWindowBytes(stream, bytes);
        return null;
    }

    private Object decode(Class<?> type, int length) {
        int offset = input.arrayOffset() + input.readerIndex() + PREFIX_BYTES;
        input.skipBytes(PREFIX_BYTES + length);
        try {
            return Protobuf.decode(type, input.array(), offset, length);
        } catch (MalformedMessageException e) {
            throw new RpcException(GrpcStatusCode.INTERNAL, "grpc: error unmarshalling request: " + e.getMessage());
        } finally {
            if (!input.isReadable()) {
                trimInput();
            }
        }
    }

    @Override
    boolean requestsEnded() {
        return inputEnded;
    }

    @Override
    ChannelFuture write(Object response) {
        ByteBuf frame = Unpooled.wrappedBuffer(Protobuf.encode(response, PREFIX_BYTES));
        frame.setInt(1, frame.readableBytes() - PREFIX_BYTES);
        if (!headersWritten) {
            headersWritten = true;
            connection.writeHeaders(stream, RESPONSE_HEADERS, false);
        }
        return connection.writeData(stream, frame);
    }

    @Override
    void writeUnaryResponse(Object response) {
        write(response);
        writeStatus(null);
    }

    @Override
    void writeStatus(@Nullable RpcException error) {
        connection.writeHeaders(
                stream,
                error == null && headersWritten ? SUCCESS_TRAILERS : statusTrailers(error, !headersWritten),
                true);
    }

    /** Returns the trailers of a call. If they are its only frame, they include the response headers. */
    static Http2Headers statusTrailers(@Nullable RpcException error, boolean onlyFrame) {
        Http2Headers trailers = new DefaultHttp2Headers();
        if (onlyFrame) {
            trailers.add(RESPONSE_HEADERS);
        }
        trailers.addInt(STATUS_HEADER, (error == null ? GrpcStatusCode.OK : error.code()).number());
        return error == null ? trailers : trailers.add("grpc-message", percentEncode(error.text()));
    }

    private static String percentEncode(String text) {
        StringBuilder encoded = new StringBuilder();
        for (byte b :
                text.substring(0, Math.min(text.length(), STATUS_CHARS_MAX)).getBytes(StandardCharsets.UTF_8)) {
            if (b >= ' ' && b <= '~' && b != '%') {
                encoded.append((char) b);
            } else {
                encoded.append('%').append(HexFormat.of().withUpperCase().toHexDigits(b));
            }
        }
        return encoded.toString();
    }
}
