/** ZooKeeper's tree as a replicated service, and a front end for ZooKeeper clients. */
module io.pbft.zookeeper {
    requires transitive io.pbft.client;
    requires transitive io.pbft.replica;
    requires jdk.management;
    requires org.slf4j;
    requires static com.google.errorprone.annotations;
    requires static transitive org.jspecify;

    exports io.pbft.zookeeper;
    exports io.pbft.zookeeper.tree;
}
