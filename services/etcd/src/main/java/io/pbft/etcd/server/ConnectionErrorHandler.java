package io.pbft.etcd.server;

import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.PrematureChannelClosureException;
import io.netty.handler.ssl.NotSslRecordException;
import java.io.IOException;
import javax.net.ssl.SSLException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The last handler of every connection. It logs an error and closes the connection. */
@ChannelHandler.Sharable
final class ConnectionErrorHandler extends ChannelInboundHandlerAdapter {
    static final ConnectionErrorHandler INSTANCE = new ConnectionErrorHandler();

    private static final Logger LOG = LoggerFactory.getLogger(ConnectionErrorHandler.class);

    private ConnectionErrorHandler() {}

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable error) {
        Object client = context.channel().remoteAddress();
        if (error.getCause() instanceof NotSslRecordException) {
            // This exception's message contains the client's data.
            LOG.warn("Rejected the connection from {} because it does not use TLS", client);
        } else if (error.getCause() instanceof SSLException tls) {
            LOG.warn("TLS failed on the connection from {}: {}", client, tls.getMessage());
        } else if (error instanceof IOException || error instanceof PrematureChannelClosureException) {
            LOG.debug("The connection from {} failed: {}", client, error.getMessage());
        } else {
            LOG.warn("Closing the connection from {}", client, error);
        }
        context.close();
    }
}
