/** The journal and the replicated state of a replica. {@code docs/explanation/storage.md} describes the design. */
@SuppressWarnings("module") // The targets of qualified exports are built later.
module io.pbft.checkpoint {
    requires transitive io.pbft.service;
    requires jdk.unsupported;
    // lmdbjava declares no module name, so this name is derived from its jar file. Each pbft release specifies the
    // version that it supports.
    requires lmdbjava;
    // jnr-ffi calls native code and does not declare its own module dependencies.
    requires org.jnrproject.ffi;
    requires org.objectweb.asm.commons;
    requires org.objectweb.asm.util;
    requires org.slf4j;
    requires static org.jetbrains.annotations;
    requires static transitive org.jspecify;

    exports io.pbft.checkpoint.durable to
            io.pbft.audit,
            io.pbft.cli,
            io.pbft.replica;
    exports io.pbft.checkpoint.io to
            io.pbft.audit,
            io.pbft.cli,
            io.pbft.gateway,
            io.pbft.replica,
            io.pbft.testing;
    exports io.pbft.checkpoint.journal;
    exports io.pbft.checkpoint.store;
    exports io.pbft.checkpoint.tree;
}
