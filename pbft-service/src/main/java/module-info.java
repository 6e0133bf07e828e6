/** The API for writing a replicated service. Stored jars link to its packages, so their names differ from the module's. */
@SuppressWarnings("module") // The targets of qualified exports are built later.
module io.pbft.service {
    requires transitive io.pbft.protocol;
    requires com.fasterxml.jackson.databind;
    requires static com.google.errorprone.annotations;
    requires static org.jetbrains.annotations;
    requires static transitive org.jspecify;

    exports io.pbft.checkpoint;
    exports io.pbft.replica;
    exports io.pbft.replica.kv;
    exports io.pbft.replica.service;
    exports io.pbft.replica.table;
    exports io.pbft.replica.limits to
            io.pbft.etcd,
            io.pbft.replica,
            io.pbft.simulator,
            io.pbft.testing,
            io.pbft.zookeeper;
    exports io.pbft.replica.text to
            io.pbft.replica;
    exports io.pbft.replica.timer to
            io.pbft.replica;

    uses io.pbft.replica.limits.CallContext;
    uses io.pbft.replica.service.JarHost;
}
