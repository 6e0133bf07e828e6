/** Authenticated connections between replicas and clients. */
module io.pbft.transport {
    requires transitive io.pbft.protocol;
    requires io.netty.buffer;
    requires io.netty.codec;
    requires io.netty.common;
    requires io.netty.handler;
    requires io.netty.transport;
    requires io.netty.transport.classes.epoll;
    requires io.netty.transport.unix.common;
    requires org.bouncycastle.pkix;
    requires org.bouncycastle.provider;
    requires org.slf4j;
    requires static com.google.errorprone.annotations;
    requires static io.netty.codec.http;
    requires static transitive org.jspecify;

    exports io.pbft.transport;
    exports io.pbft.transport.dial;
    exports io.pbft.transport.discovery;
}
