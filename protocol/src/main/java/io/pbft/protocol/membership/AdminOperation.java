package io.pbft.protocol.membership;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.Optional;

/**
 * An administrative operation. Most of them act on the protocol's own replicated state, so the core executes them and
 * the application never sees them.
 *
 * <p>Handlers switch over the sealed subtypes without a default branch. A new operation therefore either inherits the rules
 * of its subtype, or breaks the build.
 */
public sealed interface AdminOperation {
    /** The highest code of an operation. Never reuse a code. */
    int CODE_MAX = 22;

    /** An operation that changes nothing, and therefore needs no approval. */
    sealed interface Query extends AdminOperation {}

    /** An operation that the core admits and the driver executes, because it concerns the application's state. */
    sealed interface ForApplication extends AdminOperation permits ApplicationQuery, ApprovedChange {}

    /** A query that the core answers. */
    sealed interface RegistryQuery extends Query {}

    /** A query that the driver answers. */
    sealed interface ApplicationQuery extends Query, ForApplication {}

    /** A signed change that creates the next configuration number, under which the registry stores it as a proof. */
    sealed interface ConfigurationChange extends AdminOperation {}

    /** A change that carries the plan of the next era. */
    sealed interface PlanChange extends ConfigurationChange {
        Plan.Approved plan();
    }

    /** Applies a registration change and returns {@link AdminResult.ChangeResult}. */
    record ChangeRegistration(Change.Approved approved) implements ConfigurationChange {
        public Registration registration() {
            return approved.change().registration();
        }
    }

    /**
     * Lists the current registrations as an {@link AdminResult.RegistrationPage}.
     *
     * @param fromId the lowest client ID to return
     */
    record ListRegistrations(int fromId) implements RegistryQuery {}

    /**
     * Lists the registrations of a given configuration as an {@link AdminResult.RegistrationPage}. The page is empty if that
     * configuration does not exist.
     *
     * @param configuration the configuration number
     * @param fromId the lowest client ID to return
     */
    record ListRegistrationsAt(long configuration, int fromId) implements RegistryQuery {}

    /** Returns the change that created configuration {@code configuration} as an {@link AdminResult.ChangeProof}. */
    record ReadChangeProof(long configuration) implements RegistryQuery {
        /**
         * Returns {@link AdminResult.LedgerBudgets} if any is set. It is not a separate operation, because release 0.4.0
         * rejects a batch with an unknown one. Without a budget, every release reports that there is no such configuration.
         */
        public static final ReadChangeProof LEDGER_BUDGETS = new ReadChangeProof(Long.MAX_VALUE);

        private static final long FIRST_GRANT = 1L << 62;

        /** Returns the request for one {@link AdminResult.GrantEntry}, which uses this operation for the same reason. */
        public static ReadChangeProof ofGrant(int index) {
            return new ReadChangeProof(FIRST_GRANT + index);
        }

        /** Reverses {@link #ofGrant}. No grant has the index that a different request yields. */
        public long grantIndex() {
            return configuration - FIRST_GRANT;
        }
    }

    /** Schedules this plan to follow the current era, and returns {@link AdminResult.ChangeResult}. */
    record AdoptPlan(Plan.Approved plan) implements PlanChange {}

    /**
     * Like {@link AdoptPlan}, but waits until every new replica in the plan has sent {@link LearnerReady}. It replaces any plan
     * that is already waiting. A plan that changes nothing cancels the wait.
     */
    record StagePlanForLearners(Plan.Approved plan) implements PlanChange {}

    /**
     * Reports that a learner has copied the state, and returns {@link AdminResult.ChangeResult}. Only the learner itself may
     * send it; see {@link LearnerIds}.
     */
    record LearnerReady() implements AdminOperation {}

    /** Returns the current era as an {@link AdminResult.EraStatus}. */
    record ReadEraStatus() implements RegistryQuery {}

    /**
     * Schedules the activation of registrations in a cluster that has run without them. Returns {@link
     * AdminResult.ChangeResult} with the sequence number after which they apply. Has no effect if they are already active.
     */
    record ActivateRegistry() implements AdminOperation {}

    /**
     * Lists timers; answered by {@link AdminResult.TimerPage}.
     *
     * @param fromKey empty for the first page, otherwise {@link AdminResult.TimerPage#nextKey} of the previous page
     */
    record ListTimers(Bytes fromKey) implements ApplicationQuery {}

    /** Returns the cluster's settings as an {@link AdminResult.Settings}. */
    record ReadSettings() implements ApplicationQuery {}

    /**
     * Lists the clients' quotas as an {@link AdminResult.QuotaPage}.
     *
     * @param fromId the lowest client ID to return
     */
    record ListQuotas(int fromId) implements ApplicationQuery {}

    /** Executes a proposal in a cluster with a charter, and returns {@link AdminResult.ChangeResult}. */
    record SubmitProposal(Proposal.Approved approved) implements AdminOperation {}

    /**
     * Lists the identities and used keys as {@link AdminResult.Reservations}. It needs {@link Feature#MEMBER_IDENTITIES}.
     *
     * @param afterKey the last key of the previous page, or empty for the first page
     */
    record ListReservations(Bytes afterKey) implements RegistryQuery {}

    /**
     * Returns the change to the application that this operation requests, whether administrators have signed it or a proposal
     * contains it. The change need not be approved.
     */
    default Optional<SignableChange> applicationChange() {
        return switch (this) {
            case ApprovedChange approved -> Optional.of(approved.change());
            case SubmitProposal(Proposal.Approved(Proposal proposal, var _)) ->
                proposal.actions(Action.Service.class).stream()
                        .findFirst()
                        .map(action -> SignableChange.of(action, proposal.expiresMillis()));
            case Query _, ConfigurationChange _, LearnerReady _, ActivateRegistry _ -> Optional.empty();
        };
    }

    default Bytes encode() {
        WireWriter out = new WireWriter();
        out.u8(code());
        switch (this) {
            case ChangeRegistration it -> Change.put(out, it.approved());
            case PlanChange it -> it.plan().put(out);
            case SubmitProposal it -> it.approved().put(out);
            case ApprovedChange it -> it.put(out);
            case ListRegistrations it -> out.u32(it.fromId());
            case ListRegistrationsAt it -> {
                out.i64(it.configuration());
                out.u32(it.fromId());
            }
            case ReadChangeProof it -> out.i64(it.configuration());
            case ListReservations it -> out.bytes(it.afterKey());
            case ListTimers it -> out.bytes(it.fromKey());
            case ListQuotas it -> out.u32(it.fromId());
            case ReadEraStatus _, ReadSettings _, LearnerReady _, ActivateRegistry _ -> {}
        }
        return out.toBytes();
    }

    private int code() {
        return switch (this) {
            case ChangeRegistration _ -> 1;
            case ListRegistrations _ -> 2;
            case ReadChangeProof _ -> 3;
            case ListRegistrationsAt _ -> 4;
            case AdoptPlan _ -> 5;
            case ReadEraStatus _ -> 6;
            case ActivateRegistry _ -> 7;
            case ApprovedChange(ServiceChange _, var _) -> 8;
            case StagePlanForLearners _ -> 9;
            case LearnerReady _ -> 10;
            case ListTimers _ -> 11;
            case ApprovedChange(TimerCancellation _, var _) -> 12;
            case ReadSettings _ -> 13;
            case ApprovedChange(SettingsChange _, var _) -> 14;
            case ListQuotas _ -> 15;
            case ApprovedChange(QuotaChange _, var _) -> 16;
            case SubmitProposal _ -> 17;
            case ApprovedChange(JarChange(Action.ChangeJar jar, var _), var _) ->
                jar.minSteps() > 0 ? 22 : jar.limits().isEmpty() ? 18 : jar.confirmsOutcomes() ? 19 : 21;
            case ListReservations _ -> 20;
        };
    }

    /**
     * Decodes an operation.
     *
     * @throws MalformedMessage if {@code encoding} is invalid
     */
    static AdminOperation decode(Bytes encoding) {
        WireReader in = new WireReader(encoding);
        try {
            int code = in.u8("code", CODE_MAX);
            AdminOperation operation = switch (code) {
                case 1 -> new ChangeRegistration(Change.read(in));
                case 2 -> new ListRegistrations(in.u32("from", Integer.MAX_VALUE));
                case 3 -> new ReadChangeProof(in.i64("number"));
                case 4 -> new ListRegistrationsAt(in.i64("number"), in.u32("from", Integer.MAX_VALUE));
                case 5 -> new AdoptPlan(Plan.Approved.read(in));
                case 6 -> new ReadEraStatus();
                case 7 -> new ActivateRegistry();
                case 8 -> new ApprovedChange(ServiceChange.read(in), Approvals.read(in));
                case 9 -> new StagePlanForLearners(Plan.Approved.read(in));
                case 10 -> new LearnerReady();
                case 11 -> new ListTimers(in.bytes("from", Limits.KEY_BYTES_MAX));
                case 12 -> new ApprovedChange(TimerCancellation.read(in), Approvals.read(in));
                case 13 -> new ReadSettings();
                case 14 -> new ApprovedChange(SettingsChange.read(in), Approvals.read(in));
                case 15 -> new ListQuotas(in.u32("from", Integer.MAX_VALUE));
                case 16 -> new ApprovedChange(QuotaChange.read(in), Approvals.read(in));
                case 17 -> new SubmitProposal(Proposal.Approved.read(in));
                case 18, 19, 21 -> new ApprovedChange(JarChange.read(in, code != 18, code != 21), Approvals.read(in));
                case 20 -> new ListReservations(in.bytes("after", PublicKey.SIZE));
                case 22 -> new ApprovedChange(JarChange.readWithPrice(in), Approvals.read(in));
                default -> throw in.malformed(Reason.UNKNOWN_CODE, "code", "1 to " + CODE_MAX, code);
            };
            in.requireEnd();
            return operation;
        } catch (IllegalArgumentException e) {
            throw new MalformedMessage(Reason.OUT_OF_RANGE, String.valueOf(e.getMessage()));
        }
    }
}
