package io.pbft.transport;

import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadPoolExecutor;

/**
 * Withdraws the waiting tasks of a connection from a thread pool when the connection closes. A limit on open connections
 * then also bounds the pool's queue, which a peer could otherwise fill by reconnecting. This class is not API.
 */
public final class ConnectionTasks {
    private ConnectionTasks() {}

    /** Returns an executor for the tasks of one connection. Only the connection's event loop may call it. */
    @SuppressWarnings("exports")
    public static Executor executor(ThreadPoolExecutor pool, Channel channel) {
        return work -> {
            if (channel.isOpen()) {
                Task task = new Task(pool, channel, work);
                channel.closeFuture().addListener(task);
                pool.execute(task);
            }
        };
    }

    private record Task(ThreadPoolExecutor pool, Channel channel, Runnable work)
            implements Runnable, ChannelFutureListener {
        @Override
        public void run() {
            channel.closeFuture().removeListener(this);
            work.run();
        }

        @Override
        public void operationComplete(ChannelFuture closed) {
            pool.remove(this);
        }
    }
}
