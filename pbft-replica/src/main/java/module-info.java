/** The replica server, which hosts the services. */
@SuppressWarnings("module") // The targets of qualified exports are built later.
module io.pbft.replica {
    requires transitive io.pbft.checkpoint;
    requires transitive io.pbft.service;
    requires com.fasterxml.jackson.databind;
    requires io.pbft.transport;
    requires java.management;
    requires java.net.http;
    requires jdk.httpserver;
    requires jdk.management;
    requires micrometer.core;
    requires micrometer.registry.prometheus;
    requires org.objectweb.asm;
    requires org.objectweb.asm.tree;
    requires org.slf4j;
    requires static com.google.errorprone.annotations;
    requires static org.jetbrains.annotations;
    requires static transitive org.jspecify;

    exports io.pbft.replica.server;
    // Corruption exposes these types.
    exports io.pbft.replica.core;
    exports io.pbft.replica.core.admin to
            io.pbft.cli,
            io.pbft.simulator;
    exports io.pbft.replica.core.engine to
            io.pbft.simulator;
    exports io.pbft.replica.core.execution to
            io.pbft.cli;
    exports io.pbft.replica.core.monitor to
            io.pbft.simulator;
    exports io.pbft.replica.core.replicated to
            io.pbft.cli,
            io.pbft.simulator;
    exports io.pbft.replica.core.state to
            io.pbft.simulator;
    exports io.pbft.replica.driver to
            io.pbft.benchmarks,
            io.pbft.cli,
            io.pbft.etcd,
            io.pbft.simulator,
            io.pbft.testing,
            io.pbft.zookeeper;
    exports io.pbft.replica.frontend to
            io.pbft.etcd,
            io.pbft.gateway,
            io.pbft.guest,
            io.pbft.zookeeper;
    exports io.pbft.replica.host to
            io.pbft.audit,
            io.pbft.cli,
            io.pbft.simulator,
            io.pbft.support,
            io.pbft.testing;
    exports io.pbft.replica.host.environment to
            io.pbft.audit,
            io.pbft.cli,
            io.pbft.simulator;
    exports io.pbft.replica.host.legacy to
            io.pbft.audit,
            io.pbft.cli;
    exports io.pbft.replica.host.limits to
            io.pbft.audit,
            io.pbft.cli,
            io.pbft.simulator,
            io.pbft.testing;
    exports io.pbft.replica.host.schema to
            io.pbft.audit,
            io.pbft.cli,
            io.pbft.protocol,
            io.pbft.simulator,
            io.pbft.testing;
    exports io.pbft.replica.host.timer to
            io.pbft.audit,
            io.pbft.cli,
            io.pbft.simulator,
            io.pbft.testing;
    exports io.pbft.replica.journal to
            io.pbft.cli,
            io.pbft.simulator;
    exports io.pbft.replica.ledger to
            io.pbft.audit,
            io.pbft.cli,
            io.pbft.simulator;
    exports io.pbft.replica.ledger.files to
            io.pbft.audit,
            io.pbft.cli,
            io.pbft.simulator;
    exports io.pbft.replica.ledger.location to
            io.pbft.audit,
            io.pbft.cli;
    exports io.pbft.replica.ledger.proof to
            io.pbft.audit,
            io.pbft.cli,
            io.pbft.simulator;
    exports io.pbft.replica.ledger.replay to
            io.pbft.audit,
            io.pbft.cli;
    exports io.pbft.replica.outcome to
            io.pbft.audit,
            io.pbft.cli,
            io.pbft.simulator;
    exports io.pbft.replica.recovery to
            io.pbft.cli,
            io.pbft.simulator;
    exports io.pbft.replica.server.admin to
            io.pbft.audit,
            io.pbft.benchmarks,
            io.pbft.cli,
            io.pbft.gateway;
    exports io.pbft.replica.server.config to
            io.pbft.audit,
            io.pbft.cli,
            io.pbft.support;
    exports io.pbft.replica.server.disk to
            io.pbft.cli,
            io.pbft.simulator;
    exports io.pbft.replica.server.doctor to
            io.pbft.cli;
    exports io.pbft.replica.server.files to
            io.pbft.cli;
    exports io.pbft.replica.server.net to
            io.pbft.benchmarks,
            io.pbft.cli,
            io.pbft.simulator;
    exports io.pbft.replica.server.status to
            io.pbft.cli;
    exports io.pbft.replica.transfer to
            io.pbft.cli,
            io.pbft.simulator;
    exports io.pbft.replica.votes to
            io.pbft.cli,
            io.pbft.simulator;

    provides io.pbft.replica.limits.CallContext with
            io.pbft.replica.host.limits.HostContext;
    provides io.pbft.replica.service.JarHost with
            io.pbft.replica.host.HostedJar.Host;

    // Jackson serializes the records in these packages.
    opens io.pbft.replica.server to
            com.fasterxml.jackson.databind;
    opens io.pbft.replica.server.admin to
            com.fasterxml.jackson.databind;
    opens io.pbft.replica.server.config to
            com.fasterxml.jackson.databind;
    opens io.pbft.replica.server.doctor to
            com.fasterxml.jackson.databind;
    opens io.pbft.replica.server.status to
            com.fasterxml.jackson.databind;
    opens io.pbft.replica.votes to
            com.fasterxml.jackson.databind;
}
