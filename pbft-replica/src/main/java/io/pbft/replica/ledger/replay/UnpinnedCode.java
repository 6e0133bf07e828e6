package io.pbft.replica.ledger.replay;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Service;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.core.admin.Registry;
import io.pbft.replica.ledger.LedgerBody;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Finds the services whose code the ledger does not name. If a replay with such a service differs from the ledger, the auditor
 * may simply have different code, so the difference is no evidence against the replicas.
 */
final class UnpinnedCode {
    /** The result that a replay without the service reproduces. */
    private static final Digest NO_SUCH_SERVICE = Digest.of(Bytes.utf8("this cluster has no service of that name"));

    private UnpinnedCode() {}

    /**
     * Returns the unpinned services that the replay runs, or that the replicas ran for the given operations.
     *
     * @param pinned the pinned jars before those operations
     */
    static List<String> services(StateMachine machine, List<LedgerBody.Operation> operations, List<JarVersion> pinned) {
        Stream<String> called = operations.stream()
                .filter(operation -> !operation.leaf().result().equals(NO_SUCH_SERVICE))
                .flatMap(operation -> serviceOf(operation).stream())
                .filter(name -> JarVersion.find(pinned, name).isEmpty());
        return Stream.concat(machine.versionedServices().stream().map(VersionedService::name), called)
                .filter(name -> name.matches("[a-z0-9-]{1,32}") && !FeatureLevel.isActivationName(name))
                .filter(name -> Stream.of(BuiltInService.values())
                        .noneMatch(own -> own.serviceName().equals(name)))
                .distinct()
                .sorted()
                .toList();
    }

    private static Optional<String> serviceOf(LedgerBody.Operation operation) {
        Bytes bytes = operation.bytes();
        if (operation.leaf().client() < Administrators.FIRST_ID) {
            int end = bytes.size() - Service.withoutPrefix(bytes).size();
            return end == 0 ? Optional.empty() : Optional.of(bytes.slice(2, end).toUtf8());
        }
        return Registry.decode(bytes).flatMap(AdminOperation::applicationChange).orElse(null)
                        instanceof ServiceChange activation
                ? Optional.of(activation.service())
                : Optional.empty();
    }
}
