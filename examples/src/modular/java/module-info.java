/** A third-party application module that uses the testing library to test its own service. */
module shop {
    requires io.pbft.testing;
    requires io.pbft.zookeeper;

    // Exported so that the JSON format can access the operation records.
    exports io.pbft.examples.shop;
}
