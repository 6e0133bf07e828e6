/** The client library for replicated services. */
module io.pbft.client {
    requires transitive io.pbft.protocol;
    requires io.pbft.transport;
    requires org.slf4j;
    requires static com.google.errorprone.annotations;
    requires static org.jetbrains.annotations;
    requires static transitive org.jspecify;

    exports io.pbft.client;
    exports io.pbft.client.admin;
    exports io.pbft.client.kv;
    exports io.pbft.client.service;
    // Exported because it contains the result type of PbftClient.report().
    exports io.pbft.client.core;
}
