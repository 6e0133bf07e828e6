/** Experimental: unmodified Linux servers as a replicated service, and a forwarder for their clients. */
module io.pbft.guest {
    requires transitive io.pbft.client;
    requires transitive io.pbft.replica;
    requires io.pbft.transport;
    requires io.netty.buffer;
    requires io.netty.common;
    requires io.netty.transport;
    requires org.apache.commons.compress;
    requires org.apache.commons.io;
    requires org.objectweb.asm;
    requires org.slf4j;
    requires static com.google.errorprone.annotations;
    requires static transitive org.jspecify;

    exports io.pbft.guest;
    exports io.pbft.guest.front;
    exports io.pbft.guest.image;
    exports io.pbft.guest.machine;
    exports io.pbft.guest.wire;

    // Internal, but exported types use them.
    exports io.pbft.guest.cpu;
    exports io.pbft.guest.linux;
}
