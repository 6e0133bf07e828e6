/** The journal and the replicated state of a replica. */
@SuppressWarnings("module") // The targets of qualified exports are built later.
module io.pbft.checkpoint {
    requires transitive io.pbft.protocol;
    requires jdk.unsupported;
    // A name made of the file's name, as lmdbjava gives itself none: each release of pbft names the version that it
    // runs with.
    requires lmdbjava;
    // For jnr-ffi, which calls native code and cannot say what it needs.
    requires org.jnrproject.ffi;
    requires org.jnrproject.jffi;
    requires org.objectweb.asm.commons;
    requires org.objectweb.asm.util;
    requires org.slf4j;
    requires static transitive org.jspecify;

    exports io.pbft.checkpoint;
    exports io.pbft.checkpoint.durable to
            io.pbft.benchmarks,
            io.pbft.cli,
            io.pbft.replica;
    exports io.pbft.checkpoint.journal;
    exports io.pbft.checkpoint.store;
    exports io.pbft.checkpoint.tree;
}
