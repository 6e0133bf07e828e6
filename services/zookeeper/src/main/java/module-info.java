/** ZooKeeper's tree as a replicated service, and a front end for ZooKeeper clients. */
module io.pbft.zookeeper {
    requires transitive io.pbft.client;
    requires transitive io.pbft.replica;
    requires io.pbft.transport;
    requires io.netty.buffer;
    requires io.netty.codec;
    requires io.netty.common;
    requires io.netty.transport;
    requires jdk.management;
    requires org.slf4j;
    requires static com.google.errorprone.annotations;
    requires static org.jetbrains.annotations;
    requires static transitive org.jspecify;

    exports io.pbft.zookeeper;
    exports io.pbft.zookeeper.tree;
    // Internal, but tools decode the stored nodes and results.
    exports io.pbft.zookeeper.tree.internal;
}
