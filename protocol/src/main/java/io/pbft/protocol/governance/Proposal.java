package io.pbft.protocol.governance;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Limits;
import io.pbft.protocol.membership.Approvals;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jetbrains.annotations.ApiStatus;

/**
 * A change that organizations approve with detached signatures. It describes the change and not the resulting plan, so
 * it remains valid while key renewals start new eras. Its actions take effect together or not at all.
 *
 * @param charterId the charter under which it is approved; see {@link Charter#id}
 * @param nonce distinguishes proposals with the same content, because each is executed at most once
 * @param expiresMillis the last agreed time at which it can take effect, in milliseconds since 1970
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record Proposal(Digest clusterId, Digest charterId, long nonce, long expiresMillis, List<Action> actions) {
    public static final int ACTIONS_MAX = 128;

    /** The longest validity that tools propose or approve, because an approval cannot be withdrawn. */
    public static final Duration VALIDITY_MAX = Duration.ofDays(30);

    /** Leaves room for the approvals within the size limit of an operation. */
    private static final int BYTES_MAX = Limits.OPERATION_BYTES_MAX / 2;

    private static final byte[] SIGNING_DOMAIN = "pbft.proposal.v1".getBytes(StandardCharsets.US_ASCII);

    /** A proposal with its approvals, in any order. */
    public record Approved(Proposal proposal, List<Approval> approvals) {
        public Approved {
            approvals = List.copyOf(approvals);
            Fields.requireRange("number of approvals", approvals.size(), 0, Administrators.MAX);
        }

        /** Returns whether all signatures and all proposed keys are valid. {@link Charter#judge} checks the signers. */
        public boolean isSigned(SignatureScheme scheme) {
            byte[] payload = proposal.signingPayload();
            return proposal.hasValidKeys(scheme)
                    && proposal.hasKeyProof(scheme)
                    && approvals.stream().allMatch(approval -> isValid(approval, payload, scheme));
        }

        /** Internal. Appends the wire encoding. */
        @ApiStatus.Internal
        @SuppressWarnings("exports")
        public void put(WireWriter out) {
            proposal.put(out);
            Approvals.put(out, approvals);
        }

        /** Internal. Decodes the result of {@link #put}. */
        @ApiStatus.Internal
        @SuppressWarnings("exports")
        public static Approved read(WireReader in) {
            return new Approved(Proposal.read(in), Approvals.read(in));
        }
    }

    public Proposal {
        actions = List.copyOf(actions);
        Fields.requireRange("expiry", expiresMillis, 0, Long.MAX_VALUE);
        Fields.requireRange("number of actions", actions.size(), 1, ACTIONS_MAX);
        Action.Kind kind = actions.get(0).kind();
        if (actions.stream().anyMatch(action -> action.kind() != kind)
                || (kind == Action.Kind.SERVICE && actions.size() > 1)) {
            throw new IllegalArgumentException(
                    "a proposal changes either the charter and members, or clients, or one service or"
                            + " setting. Make separate proposals");
        }
        if (actions.stream().anyMatch(Action.UseGrant.class::isInstance)
                && (actions.size() != 2
                        || ClientRecord.introducedBy(actions.get(1)).isEmpty())) {
            throw new IllegalArgumentException("UseGrant must be followed by exactly one AddClient or UpdateClient");
        }
        WireWriter size = new WireWriter();
        actions.forEach(action -> ActionCodec.put(size, action));
        Fields.requireRange("size of the actions", size.size(), 0, BYTES_MAX);
    }

    public Action.Kind kind() {
        return actions.get(0).kind();
    }

    /** Internal. Returns the actions of the given type, in order. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public <A extends Action> List<A> actions(Class<A> type) {
        return actions.stream().filter(type::isInstance).map(type::cast).toList();
    }

    /** Internal. Returns whether the proposal has an action for clients that release 0.5.0 added. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public boolean needsExtendedCharter() {
        return actions.stream().anyMatch(ActionCodec::isExtended);
    }

    /** Internal. Returns the feature level that the rights of the proposal's clients and grants need, or 0. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public int featureLevelOfRights() {
        return actions.stream()
                .flatMap(action -> action instanceof Action.SetGrant set
                        ? Stream.of(set.grant().rights())
                        : ClientRecord.introducedBy(action).map(ClientRecord::rights).stream())
                .mapToInt(Registration::featureLevelOf)
                .max()
                .orElse(0);
    }

    /** Returns the first action if the proposal is made under a grant. */
    public Optional<Action.UseGrant> grantUse() {
        return actions.get(0) instanceof Action.UseGrant use ? Optional.of(use) : Optional.empty();
    }

    /** Returns whether the client's key has signed the {@link #grantUse}, if there is one. The key must be valid. */
    public boolean hasKeyProof(SignatureScheme scheme) {
        return grantUse().stream()
                .allMatch(use -> use.isSignedBy(
                        ClientRecord.introducedBy(actions.get(1)).orElseThrow().key(), clusterId, scheme));
    }

    public Digest digest() {
        return Fields.digest("pbft.proposal.v1", this::put);
    }

    /** Returns the bytes that an approval key signs. */
    public byte[] signingPayload() {
        return Approvals.signingPayload(SIGNING_DOMAIN, clusterId, digest());
    }

    public Approval approve(Signer approver) {
        return new Approval(approver.publicKey(), approver.sign(signingPayload()));
    }

    /** Returns whether the approval is a valid signature on this proposal, by any key. */
    public boolean isApprovedBy(Approval approval, SignatureScheme scheme) {
        return isValid(approval, signingPayload(), scheme);
    }

    private static boolean isValid(Approval approval, byte[] payload, SignatureScheme scheme) {
        return scheme.verify(approval.signerKey(), payload, approval.signature());
    }

    /** Returns whether the scheme accepts every key in the actions. */
    public boolean hasValidKeys(SignatureScheme scheme) {
        return actions.stream().flatMap(ActionCodec::keys).allMatch(key -> Registration.isValidKey(key, scheme));
    }

    public Bytes encode() {
        return Fields.encode(this::put);
    }

    /**
     * Decodes a proposal.
     *
     * @throws io.pbft.protocol.MalformedMessage if {@code encoding} is invalid
     */
    public static Proposal decode(Bytes encoding) {
        return Fields.decode(encoding, Proposal::read);
    }

    private void put(WireWriter out) {
        out.digest(clusterId);
        out.digest(charterId);
        Fields.put(out, nonce, expiresMillis, actions.size());
        actions.forEach(action -> ActionCodec.put(out, action));
    }

    private static Proposal read(WireReader in) {
        return new Proposal(
                in.digest("clusterId"),
                in.digest("charterId"),
                in.signedI64("nonce"),
                in.i64("expiresMillis"),
                Fields.list(in, ACTIONS_MAX, ActionCodec::read));
    }
}
