package io.pbft.protocol.governance;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.membership.Approvals;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Timer;
import io.pbft.protocol.service.WorkLimits;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import org.jetbrains.annotations.ApiStatus;

/**
 * One step of a {@link Proposal}. Constructors throw {@link IllegalArgumentException} for an invalid value.
 *
 * <p>Handlers switch over the sealed subtypes without a default branch, so a new action breaks the build until every handler
 * of its kind covers it.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public sealed interface Action {
    /** The part of the cluster that an action changes. All actions of a proposal have the same kind. */
    enum Kind {
        /** Changes the charter, members, parameters or recovery settings, and so starts an era. */
        ERA,
        CLIENT,
        /** Changes the application's state or its limits. A proposal has only one such action. */
        SERVICE
    }

    /** An action of the kind {@link Kind#ERA}. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    sealed interface Era extends Action {
        @Override
        default ActionType type() {
            return ActionType.Era.valueOf(constantName(this));
        }
    }

    /** An action of the kind {@link Kind#CLIENT}. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    sealed interface Client extends Action {
        @Override
        default ActionType type() {
            return ActionType.Client.valueOf(constantName(this));
        }
    }

    /** An action of the kind {@link Kind#SERVICE}. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    sealed interface Service extends Action {
        @Override
        default ActionType type() {
            return ActionType.Service.valueOf(constantName(this));
        }
    }

    default Kind kind() {
        return switch (this) {
            case Era _ -> Kind.ERA;
            case Client _ -> Kind.CLIENT;
            case Service _ -> Kind.SERVICE;
        };
    }

    /**
     * Returns the constant that is named after this action's record. Only stored jars call this method.
     *
     * @throws IllegalArgumentException if the action is newer than {@link ActionType}
     */
    ActionType type();

    private static String constantName(Action action) {
        return action.getClass().getSimpleName().replaceAll("\\B[A-Z]", "_$0").toUpperCase(Locale.ROOT);
    }

    /** Adds an organization. {@link AddReplica} adds its replicas. */
    record Admit(String name, PublicKey approvalKey, PublicKey operatorKey) implements Era {
        public Admit {
            Fields.requireOrganizationName(name);
        }
    }

    /** Removes an organization with its replicas and recovery agents, and revokes its clients. */
    record Expel(String name) implements Era {
        public Expel {
            Fields.requireOrganizationName(name);
        }
    }

    /** Sets the number of organizations that must approve later proposals. */
    record SetThreshold(int threshold) implements Era {
        public SetThreshold {
            Fields.requireRange("threshold", threshold, 0, Integer.MAX_VALUE);
        }
    }

    /** Replaces one or both keys of an organization. */
    record SetKeys(String name, PublicKey approvalKey, PublicKey operatorKey) implements Era {
        public SetKeys {
            Fields.requireOrganizationName(name);
        }
    }

    /** Adds a replica. The whole proposal waits until that replica has copied the state. */
    record AddReplica(String owner, ReplicaInfo replica) implements Era {
        public AddReplica {
            Fields.requireOrganizationName(owner);
            Fields.requireReplicaId(replica.id());
            Fields.requireAddress(replica.host(), replica.port());
        }
    }

    /** Removes a replica and its recovery agent. */
    record RemoveReplica(int id) implements Era {
        public RemoveReplica {
            Fields.requireReplicaId(id);
        }
    }

    /** Changes a replica's address. */
    record MoveReplica(int id, String host, int port) implements Era {
        public MoveReplica {
            Fields.requireReplicaId(id);
            Fields.requireAddress(host, port);
        }
    }

    /** Replaces a replica's key. */
    record SetReplicaKey(int id, PublicKey key) implements Era {
        public SetReplicaKey {
            Fields.requireReplicaId(id);
        }
    }

    /** Sets one of the {@link io.pbft.protocol.ProtocolParameters}. */
    record SetParameter(String name, int value) implements Era {
        public SetParameter {
            Fields.require(name, "[A-Za-z]{1,64}", "a parameter's name has only letters");
            Fields.requireRange("value", value, 0, Integer.MAX_VALUE);
        }
    }

    /** Sets the times of proactive recovery. A period of 0 disables it and removes all agents. */
    record SetRecovery(int periodSeconds, int keyLifetimeSeconds) implements Era {
        public SetRecovery {
            Fields.requireRange("periodSeconds", periodSeconds, 0, Integer.MAX_VALUE);
            Fields.requireRange("keyLifetimeSeconds", keyLifetimeSeconds, 0, Integer.MAX_VALUE);
        }
    }

    /** Registers or replaces a replica's recovery key. */
    record SetRecoveryAgent(int replica, PublicKey key) implements Era {
        public SetRecoveryAgent {
            Fields.requireReplicaId(replica);
        }
    }

    /** Removes a replica's recovery agent. */
    record RemoveRecoveryAgent(int replica) implements Era {
        public RemoveRecoveryAgent {
            Fields.requireReplicaId(replica);
        }
    }

    /** Registers a client under the next free ID. A quota of 0 means none. */
    record AddClient(ClientRecord client, long quotaBytes) implements Client {
        public AddClient {
            client.requireProposable();
            Fields.requireRange("quotaBytes", quotaBytes, 0, Long.MAX_VALUE);
        }
    }

    /** Replaces a client's key, name, owner or permissions, unless the client differs from {@code before}. */
    record UpdateClient(int id, ClientRecord before, ClientRecord after) implements Client {
        public UpdateClient {
            Fields.requireClientId(id);
            after.requireProposable();
        }
    }

    /** Revokes a client of the given owner. The owner's approval is sufficient. */
    record RevokeClient(int id, String owner) implements Client {
        public RevokeClient {
            Fields.requireClientId(id);
            Fields.requireOwner(owner);
        }
    }

    /** Sets a client's storage quota. A quota of 0 means none. */
    record SetQuota(int id, long quotaBytes) implements Client {
        public SetQuota {
            Fields.requireClientId(id);
            Fields.requireRange("quotaBytes", quotaBytes, 0, Long.MAX_VALUE);
        }
    }

    /**
     * Sets a {@link LedgerBudget} and resets its usage. A budget of 0 removes it.
     *
     * @param organization the name, or an empty string to set the default for all organizations without a budget of their own
     */
    record SetLedgerBudget(String organization, long bytesPerDay) implements Client {
        public SetLedgerBudget {
            Fields.requireOwner(organization);
            if (bytesPerDay != 0) {
                Fields.requireRange("bytesPerDay", bytesPerDay, LedgerBudget.BYTES_PER_DAY_MIN, Long.MAX_VALUE);
            }
        }
    }

    /** Sets or replaces an organization's grant, and revokes the grant's clients whose permissions exceed the new one. */
    record SetGrant(Grant grant) implements Client {}

    /** Removes an organization's grant, and revokes the clients that were added under it. */
    record WithdrawGrant(String organization) implements Client {
        public WithdrawGrant {
            Fields.requireOrganizationName(organization);
        }
    }

    /**
     * Lets services see a member under an earlier identity of its name, so that it takes over everything that they record for
     * that identity. It needs feature level 4. It starts no era, because earlier clients must decode every such proposal.
     *
     * @param identity the member's name, such as {@code west}, or that name with a generation, such as {@code west.2}
     */
    record RestoreIdentity(String identity) implements Client {
        public RestoreIdentity {
            Fields.require(identity, "[^.]*(\\.([2-9]|[1-9][0-9]{1,8}))?", "an identity has the form west or west.2");
            Fields.requireOrganizationName(identity.replaceFirst("\\..*", ""));
        }

        public String organization() {
            return identity.replaceFirst("\\..*", "");
        }

        /** Returns the number after the dot, or 1 if there is none. */
        public int generation() {
            return identity.contains(".") ? Integer.parseInt(identity.substring(identity.indexOf('.') + 1)) : 1;
        }
    }

    /**
     * Applies the proposal's second and last action, an {@link AddClient} or {@link UpdateClient}, under the organization's
     * grant. That organization's approval is sufficient.
     *
     * @param keyProof the signature of the client's key. A key can be registered only once, so without this proof an organization
     *     could block an admission or rotation by claiming the published key
     */
    record UseGrant(String organization, Signature keyProof) implements Client {
        public UseGrant {
            Fields.requireOrganizationName(organization);
        }

        /** Signs with the client's new key that it is meant for this cluster and organization. */
        public static UseGrant signedBy(Signer clientKey, Digest clusterId, String organization) {
            return new UseGrant(organization, clientKey.sign(signingPayload(clusterId, organization)));
        }

        public boolean isSignedBy(PublicKey clientKey, Digest clusterId, SignatureScheme scheme) {
            return scheme.verify(clientKey, signingPayload(clusterId, organization), keyProof);
        }

        private static byte[] signingPayload(Digest clusterId, String organization) {
            return Approvals.signingPayload(
                    Bytes.utf8("pbft.client-key.v1").toByteArray(), clusterId, out -> Fields.put(out, organization));
        }
    }

    /** Activates a later version of a service, if {@code fromVersion} is active. */
    record ActivateService(String service, int fromVersion, int toVersion) implements Service {
        public ActivateService {
            Fields.requireServiceName(service);
            Fields.requireRange("fromVersion", fromVersion, 0, Integer.MAX_VALUE);
            Fields.requireRange("toVersion", toVersion, fromVersion + 1L, Integer.MAX_VALUE);
        }
    }

    /**
     * Adds, upgrades or retires a service with pinned jars. It fails unless {@code next} is the version after the active one,
     * or retires the active one.
     *
     * @param replaced the digest of the active jar, or {@link Digest#ZERO} if the service is new, retired or not pinned yet
     * @param limits replaces {@link WorkLimits#DEFAULT} for this version. Below feature level 4 a jar has no limits, and a
     *     change that chooses some fails
     * @param confirmsOutcomes internal. If false, the change needs feature level 5 and must name its limits
     * @param minSteps internal. The least that a call costs in the batch budget, or 0. A price needs feature level 6
     *     and named limits
     */
    record ChangeJar(
            JarVersion next, Digest replaced, Optional<WorkLimits> limits, boolean confirmsOutcomes, int minSteps)
            implements Service {
        @ApiStatus.Internal
        @SuppressWarnings("exports")
        public ChangeJar {
            if (!confirmsOutcomes && (limits.isEmpty() || next.isRetired())) {
                throw new IllegalArgumentException("only an activation with limits can turn off confirmed outcomes");
            }
            Fields.requireRange(
                    "minSteps", minSteps, 0, limits.isEmpty() || next.isRetired() ? 0 : JarRules.MIN_STEPS_MAX);
        }

        @ApiStatus.Internal
        @SuppressWarnings("exports")
        public ChangeJar(JarVersion next, Digest replaced, Optional<WorkLimits> limits, boolean confirmsOutcomes) {
            this(next, replaced, limits, confirmsOutcomes, 0);
        }

        public ChangeJar(JarVersion next, Digest replaced, Optional<WorkLimits> limits) {
            this(next, replaced, limits, true);
        }

        public ChangeJar(JarVersion next, Digest replaced) {
            this(next, replaced, Optional.empty());
        }

        /** Returns this change with the given limits. */
        public ChangeJar withLimits(WorkLimits chosen) {
            return new ChangeJar(next, replaced, Optional.of(chosen), confirmsOutcomes, minSteps);
        }

        /** Internal. Returns this change for a jar whose outcomes a replica reveals before a quorum has confirmed them. */
        @ApiStatus.Internal
        @SuppressWarnings("exports")
        public ChangeJar withoutConfirmation() {
            return new ChangeJar(next, replaced, Optional.of(limits.orElse(WorkLimits.DEFAULT)), false, minSteps);
        }

        /** Internal. Returns this change with a minimum price, which must be positive. */
        @ApiStatus.Internal
        @SuppressWarnings("exports")
        public ChangeJar withMinSteps(int price) {
            Fields.requireRange("minSteps", price, 1, JarRules.MIN_STEPS_MAX);
            return new ChangeJar(
                    next, replaced, Optional.of(limits.orElse(WorkLimits.DEFAULT)), confirmsOutcomes, price);
        }

        @Override
        @ApiStatus.Internal
        @SuppressWarnings("exports")
        public int minSteps() {
            return minSteps;
        }

        @Override
        @ApiStatus.Internal
        @SuppressWarnings("exports")
        public boolean confirmsOutcomes() {
            return confirmsOutcomes;
        }

        /** Returns the version that must have been active last, unless the service is new. */
        public int previousVersion() {
            return next.isRetired() ? next.version() : next.version() - 1;
        }
    }

    /** Replaces the given revision of the {@link io.pbft.protocol.ClusterSettings}. */
    record ChangeSettings(long revision, long limitBytes, Set<BuiltInService> disabled) implements Service {
        public ChangeSettings {
            Fields.requireRange("revision", revision, 0, Long.MAX_VALUE);
            Fields.requireRange("limitBytes", limitBytes, 0, Long.MAX_VALUE);
            disabled = BuiltInService.fromMask(BuiltInService.toMask(disabled));
        }
    }

    /** Cancels a client's timer, or up to 1,024 of its timers if the name is empty. */
    record CancelTimers(int client, String name) implements Service {
        public CancelTimers {
            Fields.requireClientId(client);
            Fields.require(
                    name,
                    "[ -~]{0," + Timer.NAME_BYTES_MAX + "}",
                    "a proposal can name only a timer with a short name in printable ASCII");
        }
    }
}
