/** Micrometer metrics and tracing for clients and replicas. */
module io.pbft.micrometer {
    requires transitive io.pbft.client;
    requires transitive micrometer.core;
    requires transitive micrometer.observation;
    requires org.slf4j;
    requires static transitive io.pbft.replica;
    requires static org.jetbrains.annotations;
    requires static transitive org.jspecify;

    exports io.pbft.micrometer;
}
