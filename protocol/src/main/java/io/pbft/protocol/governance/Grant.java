package io.pbft.protocol.governance;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Rights;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import org.jetbrains.annotations.ApiStatus;

/**
 * The limits within which an organization adds clients and rotates their keys without a vote.
 *
 * @param services the names of the services that the clients may use; see {@link #UNNAMED_SERVICE}
 * @param rights the widest permissions of a client, which apply within each of the services
 * @param quotaBytes the storage quota that the clients share. The data of revoked clients continues to count
 * @param clientsMax the limit on active clients, because each reduces the other clients' share of the result cache
 * @param changesMax the limit on additions and rotations until the grant is set again, because the state retains each
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record Grant(
        String organization, List<String> services, Rights rights, long quotaBytes, int clientsMax, int changesMax) {
    /** Denotes the unnamed service, which is the key-value service unless an application embeds the replicas. */
    public static final String UNNAMED_SERVICE = "kv";

    static final int CLIENTS_MAX = 1_024;
    private static final int CHANGES_MAX = 10_000;
    private static final int SERVICES_MAX = 64;

    /** Starts the prefixes that stand for a privilege instead of keys, such as the creation of guests. */
    private static final Bytes PRIVILEGE_PREFIX = Bytes.utf8("pbft/");

    public Grant {
        Fields.requireOrganizationName(organization);
        services = List.copyOf(services);
        Fields.requireRange("number of services", services.size(), 1, SERVICES_MAX);
        services.forEach(Fields::requireServiceName);
        Fields.requireRange("quota", quotaBytes, 1, Long.MAX_VALUE);
        Fields.requireRange("number of clients", clientsMax, 1, CLIENTS_MAX);
        Fields.requireRange("number of changes", changesMax, 0, CHANGES_MAX);
        if (!rights.equals(Rights.ALL) && (services.contains("etcd") || services.contains("zookeeper"))) {
            throw new IllegalArgumentException("etcd and zookeeper serve only clients that may write all keys");
        }
        for (String operation : rights.operations()) {
            if (!services.contains(serviceOf(operation))) {
                throw new IllegalArgumentException(
                        "the operation " + operation + " belongs to none of the grant's services");
            }
        }
    }

    /** Returns whether the grant permits a client with this owner and these permissions. It never permits an observer. */
    public boolean covers(ClientRecord client) {
        return client.owner().equals(organization) && covers(client.rights());
    }

    public boolean covers(Rights requested) {
        List<Bytes> prefixes = requested.prefixes();
        return (requested.readOnly() || !rights.readOnly())
                && rights.coverOperationsOf(requested)
                && requested.operations().stream().map(Grant::serviceOf).allMatch(services::contains)
                && (prefixes.isEmpty()
                        ? rights.prefixes().isEmpty()
                        : prefixes.stream().allMatch(this::coversPrefix));
    }

    private static String serviceOf(String operation) {
        return operation.substring(0, operation.indexOf('/'));
    }

    private boolean coversPrefix(Bytes prefix) {
        return prefix.get(0) != Service.NAMED
                && (prefix.startsWith(PRIVILEGE_PREFIX) ? rights.prefixes().contains(prefix) : rights.cover(prefix));
    }

    void put(WireWriter out) {
        Fields.put(out, organization, services.size());
        Fields.put(out, services.toArray());
        Fields.put(out, rights, quotaBytes, clientsMax, changesMax);
    }

    static Grant read(WireReader in) {
        return new Grant(
                Fields.text(in),
                Fields.list(in, SERVICES_MAX, Fields::text),
                Fields.rights(in),
                in.i64("quotaBytes"),
                Fields.number(in),
                Fields.number(in));
    }
}
