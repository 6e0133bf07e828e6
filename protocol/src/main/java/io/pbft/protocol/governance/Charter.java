package io.pbft.protocol.governance;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jetbrains.annotations.ApiStatus;

/**
 * The organizations that govern a cluster in one era, and how many of them must approve a {@link Proposal}.
 *
 * @param id the digest of the genesis, of the adopted charter or of the last proposal that started an era. Key renewals
 *     and changes to clients or services preserve it
 * @param organizations in ascending order of their IDs
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record Charter(Digest id, int threshold, List<Organization> organizations) {
    /** The value for a cluster that administrators govern. */
    public static final Charter NONE = new Charter(Digest.ZERO, 0, List.of());

    /** The feature that a replica reports if its build supports charters. */
    public static final String FEATURE = "charter";

    public Charter {
        organizations = organizations.stream()
                .sorted(Comparator.comparingInt(Organization::id))
                .toList();
        Fields.requireRange("threshold", threshold, Math.min(1, organizations.size()), organizations.size());
        requireDistinct("organization ID", organizations.stream().map(Organization::id));
        requireDistinct("organization name", organizations.stream().map(Organization::name));
    }

    /** Returns the first charter of a cluster that is already running. */
    public static Charter adopted(Digest clusterId, int threshold, List<Organization> organizations) {
        Fields.requireRange("number of organizations", organizations.size(), 1, Administrators.MAX);
        Charter content = new Charter(clusterId, threshold, organizations);
        return new Charter(Fields.digest("pbft.charter.v1", content::put), threshold, organizations);
    }

    public boolean exists() {
        return !organizations.isEmpty();
    }

    public Optional<Organization> organization(String name) {
        return find(organization -> organization.name().equals(name));
    }

    public Optional<Organization> ownerOf(int replica) {
        return find(organization -> organization.replicas().contains(replica));
    }

    public Optional<Organization> byApprovalKey(PublicKey key) {
        return find(organization -> organization.approvalKey().equals(key));
    }

    public Optional<Organization> byOperatorKey(PublicKey key) {
        return find(organization -> organization.operatorKey().equals(key));
    }

    private Optional<Organization> find(Predicate<Organization> wanted) {
        return organizations.stream().filter(wanted).findFirst();
    }

    /** Returns all approval keys and operator keys. */
    public List<PublicKey> keys() {
        return organizations.stream()
                .flatMap(each -> Stream.of(each.approvalKey(), each.operatorKey()))
                .toList();
    }

    /** Decides whether the approvals authorize a proposal. The caller checks signatures, expiry, repetition and grants. */
    public Verdict judge(Digest clusterId, Proposal.Approved approved) {
        Proposal proposal = approved.proposal();
        List<PublicKey> signers =
                approved.approvals().stream().map(Approval::signerKey).toList();
        if (!proposal.clusterId().equals(clusterId)) {
            return Verdict.FOREIGN_CLUSTER;
        }
        if (!exists() || !proposal.charterId().equals(id)) {
            return Verdict.STALE;
        }
        if (signers.stream().anyMatch(key -> byApprovalKey(key).isEmpty())) {
            return Verdict.FOREIGN_APPROVAL;
        }
        if (signers.stream().distinct().count() < signers.size()) {
            return Verdict.DUPLICATE_APPROVAL;
        }
        boolean ownRevocations = proposal.actions().stream().allMatch(action -> isOwnRevocation(action, signers));
        boolean ownGrant = proposal.grantUse().stream().anyMatch(use -> hasSigned(use.organization(), signers));
        return signers.size() >= threshold || ownRevocations || ownGrant ? Verdict.DONE : Verdict.NOT_APPROVED;
    }

    private boolean isOwnRevocation(Action action, List<PublicKey> signers) {
        return action instanceof Action.RevokeClient revoke && hasSigned(revoke.owner(), signers);
    }

    private boolean hasSigned(String name, List<PublicKey> signers) {
        return organization(name)
                .filter(owner -> signers.contains(owner.approvalKey()))
                .isPresent();
    }

    /**
     * Internal. Returns the operators in the form of administrators, whose client IDs follow from their positions. A
     * hash, for which no private key is known, fills the position of an expelled organization. It covers the charter's
     * ID, so no organization can choose it as its operator key in advance, which would make the era invalid.
     */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Administrators operators() {
        List<PublicKey> keys = new ArrayList<>();
        for (Organization organization : organizations) {
            while (keys.size() < organization.id()) {
                keys.add(new PublicKey(Digest.of(Bytes.utf8("pbft.vacant." + id.toHex() + keys.size()))
                        .toBytes()));
            }
            keys.add(organization.operatorKey());
        }
        return new Administrators(threshold, keys);
    }

    /** Internal. Returns the registrations under which the operators connect. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public List<Registration> operatorRegistrations() {
        return organizations.stream()
                .map(each -> new Registration(
                        Administrators.FIRST_ID + each.id(),
                        each.operatorKey(),
                        each.name(),
                        Rights.ALL,
                        true,
                        1,
                        each.name()))
                .toList();
    }

    /**
     * Internal. Checks that each replica has exactly one owner, and that no key has two roles.
     *
     * @throws IllegalArgumentException otherwise
     */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public void check(List<ReplicaInfo> replicas, RecoveryPolicy recovery) {
        if (!exists()) {
            return;
        }
        List<Integer> owned = organizations.stream()
                .flatMap(each -> each.replicas().stream())
                .sorted()
                .toList();
        List<Integer> members = replicas.stream().map(ReplicaInfo::id).toList();
        if (!owned.equals(members)) {
            throw new IllegalArgumentException(
                    "each of the replicas " + members + " needs exactly one owner, but the organizations own " + owned);
        }
        Stream<PublicKey> nodes = Stream.concat(
                replicas.stream().map(ReplicaInfo::publicKey),
                recovery.agents().stream().map(RecoveryPolicy.Agent::key));
        requireDistinct("key", Stream.concat(keys().stream(), nodes));
    }

    static void requireDistinct(String subject, Stream<?> values) {
        Set<Object> seen = new HashSet<>();
        for (Object value : values.toList()) {
            if (!seen.add(value)) {
                throw new IllegalArgumentException("the " + subject + " " + value + " is used twice");
            }
        }
    }

    /** Internal. Appends the wire encoding. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public void put(WireWriter out) {
        out.digest(id);
        Fields.put(out, threshold, organizations.size());
        organizations.forEach(organization -> organization.put(out));
    }

    /** Internal. Decodes a charter that exists. {@link #NONE} is never encoded. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static Charter read(WireReader in) {
        Charter charter = new Charter(
                in.digest("charter"), Fields.number(in), Fields.list(in, Administrators.MAX, Organization::read));
        Fields.requireRange("threshold", charter.threshold(), 1, Administrators.MAX);
        return charter;
    }
}
