/** The cluster configuration and the messages that replicas and clients exchange. */
module io.pbft.protocol {
    requires transitive io.pbft.crypto;
    requires com.fasterxml.jackson.databind;
    requires static com.google.errorprone.annotations;
    requires static org.jetbrains.annotations;
    requires static transitive org.jspecify;

    exports io.pbft.protocol;
    exports io.pbft.protocol.governance;
    exports io.pbft.protocol.kv;
    exports io.pbft.protocol.service;

    // Internal, but the signatures of API types mention them.
    exports io.pbft.protocol.codec;
    exports io.pbft.protocol.ledger;
    exports io.pbft.protocol.membership;
    exports io.pbft.protocol.message;
    exports io.pbft.protocol.message.client;
    exports io.pbft.protocol.proof;
    exports io.pbft.protocol.repair;
    exports io.pbft.protocol.validation;
    exports io.pbft.protocol.wire;

    // Internal, and shared with the other modules of pbft.
    exports io.pbft.protocol.check;
    exports io.pbft.protocol.legacy;
    exports io.pbft.protocol.service.rules;
}
