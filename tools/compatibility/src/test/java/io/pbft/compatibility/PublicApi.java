package io.pbft.compatibility;

import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * The types that make up the public API. {@code docs/reference/compatibility.md} has the same list, and
 * {@code ApiTest} compares the two.
 * A type is protected from the first release whose baseline contains it. Never remove an entry.
 */
final class PublicApi {
    /** Selects every public type of a package. */
    private static final Set<String> WHOLE = Set.of();

    /** The API types of each package. Nested types are included. */
    static final Map<String, Set<String>> PROMISED = new TreeMap<>(Map.ofEntries(
            Map.entry("io.pbft.client", WHOLE),
            Map.entry("io.pbft.client.admin", WHOLE),
            Map.entry("io.pbft.client.kv", WHOLE),
            Map.entry("io.pbft.client.service", WHOLE),
            Map.entry(
                    "io.pbft.replica",
                    Set.of("Operation", "OperationRandom", "Releases", "StateMachine", "VersionedService")),
            Map.entry("io.pbft.replica.service", WHOLE),
            Map.entry("io.pbft.replica.kv", WHOLE),
            Map.entry(
                    "io.pbft.replica.server",
                    Set.of(
                            "Corruption",
                            "DiskStatus",
                            "NewCluster",
                            "Replay",
                            "ReplicaFolder",
                            "ReplicaServer",
                            "ReplicaStatus",
                            "ServerOptions")),
            Map.entry("io.pbft.checkpoint", Set.of("SizeLimit", "State", "StateView", "StorageFailure")),
            Map.entry(
                    "io.pbft.protocol",
                    Set.of(
                            "BuiltInService",
                            "ClientQuota",
                            "ClusterConfig",
                            "ClusterSettings",
                            "ConfigException",
                            "Emitted",
                            "Limits",
                            "NodeId",
                            "Outcome",
                            "Place",
                            "ProtocolParameters",
                            "Quorum",
                            "Rejection",
                            "ReplyLeaf",
                            "ReplyRoot",
                            "Rights")),
            Map.entry("io.pbft.protocol.service", WHOLE),
            Map.entry("io.pbft.protocol.kv", WHOLE),
            Map.entry(
                    "io.pbft.protocol.governance",
                    Set.of(
                            "Action",
                            "Charter",
                            "ClientRecord",
                            "Descriptor",
                            "Genesis",
                            "Grant",
                            "GrantStatus",
                            "LedgerBudget",
                            "Organization",
                            "Proposal")),
            Map.entry(
                    "io.pbft.crypto",
                    Set.of(
                            "Bytes",
                            "Digest",
                            "Ed25519",
                            "KeyFiles",
                            "MerkleTree",
                            "NativeProvider",
                            "PublicKey",
                            "PublicKeyFormats",
                            "Signature",
                            "SignatureScheme",
                            "Signer",
                            "SshAgentSigner")),
            Map.entry("io.pbft.micrometer", WHOLE),
            Map.entry("io.pbft.spring", WHOLE),
            Map.entry("io.pbft.simulator.junit", WHOLE),
            Map.entry("io.pbft.testing", WHOLE),
            Map.entry("io.pbft.zookeeper", WHOLE),
            Map.entry("io.pbft.zookeeper.tree", Set.of("TreeMachine", "TreeRequest"))));

    private PublicApi() {}

    /** @param type a binary name, such as {@code io.pbft.client.Receipt$Verdict} */
    static boolean promises(String type) {
        int dot = type.lastIndexOf('.');
        Set<String> types = PROMISED.get(type.substring(0, Math.max(dot, 0)));
        return types != null
                && (types.isEmpty() || types.contains(type.substring(dot + 1).split("\\$", 2)[0]));
    }
}
