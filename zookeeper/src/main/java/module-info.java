/** ZooKeeper's tree as a service, and a front end for programs that speak its protocol. */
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
