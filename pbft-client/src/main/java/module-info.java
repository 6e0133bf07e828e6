/** Clients of a replicated service. */
module io.pbft.client {
    requires transitive io.pbft.protocol;
    requires io.pbft.transport;
    requires org.slf4j;
    requires static com.google.errorprone.annotations;
    requires static transitive org.jspecify;

    exports io.pbft.client;
    exports io.pbft.client.admin;
    exports io.pbft.client.kv;
    exports io.pbft.client.service;
    // The type of PbftClient.report().
    exports io.pbft.client.core;
}
