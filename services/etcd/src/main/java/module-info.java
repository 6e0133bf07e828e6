/** etcd's data model as a replicated service, and a front end for etcd clients. */
module io.pbft.etcd {
    requires transitive io.pbft.client;
    requires transitive io.pbft.replica;
    requires io.pbft.transport;
    requires com.fasterxml.jackson.core;
    requires com.fasterxml.jackson.databind;
    requires com.google.protobuf;
    requires io.netty.buffer;
    requires io.netty.codec;
    requires io.netty.codec.http;
    requires io.netty.codec.http2;
    requires io.netty.common;
    requires io.netty.handler;
    requires io.netty.transport;
    requires org.slf4j;
    requires static com.google.errorprone.annotations;
    requires static transitive org.jspecify;

    exports io.pbft.etcd;
    exports io.pbft.etcd.api;
    exports io.pbft.etcd.server;
    exports io.pbft.etcd.store;
}
