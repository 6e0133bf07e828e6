/** Replicas, and what a service that they run is written against. */
module io.pbft.replica {
    requires transitive io.pbft.checkpoint;
    requires transitive io.pbft.protocol;
    requires com.fasterxml.jackson.databind;
    requires io.pbft.transport;
    requires java.management;
    requires jdk.httpserver;
    requires jdk.management;
    requires micrometer.core;
    requires micrometer.registry.prometheus;
    requires org.slf4j;
    requires static com.google.errorprone.annotations;
    requires static transitive org.jspecify;

    exports io.pbft.replica;
    exports io.pbft.replica.kv;
    exports io.pbft.replica.server;
    exports io.pbft.replica.server.net;
    exports io.pbft.replica.service;
    // What a Corruption stands between.
    exports io.pbft.replica.core;

    // The answers of the admin address are records, written as JSON.
    opens io.pbft.replica.server to
            com.fasterxml.jackson.databind;
}
