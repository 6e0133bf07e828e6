/** Test support for applications, including an in-process cluster. */
module io.pbft.testing {
    requires transitive io.pbft.client;
    requires transitive io.pbft.replica;
    // Transitive, so that tests can also use SimulatedCluster.
    requires transitive io.pbft.simulator;
    // Needed only for ClusterExtension.
    requires static transitive org.junit.jupiter.api;
    requires static transitive org.jspecify;
    requires static org.jetbrains.annotations;

    exports io.pbft.testing;
}
