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

/**
 * An administrative operation. Most of them act on the protocol's own replicated state, so the core executes them and
 * the application never sees them.
 */
public sealed interface AdminOperation {
    /** An operation that needs the administrators' approval, and that changes the application's state and not the core's. */
    sealed interface ApplicationChange<C extends SignableChange> extends AdminOperation {
        ApprovedChange<C> approved();

        default C change() {
            return approved().change();
        }
    }

    /** Applies a registration change and returns {@link AdminResult.ChangeResult}. */
    record ChangeRegistration(Change.Approved approved) implements AdminOperation {
        public Registration registration() {
            return approved.change().registration();
        }
    }

    /**
     * Lists the current registrations as an {@link AdminResult.RegistrationPage}.
     *
     * @param fromId the lowest client ID to return
     */
    record ListRegistrations(int fromId) implements AdminOperation {}

    /**
     * Lists the registrations of a given configuration as an {@link AdminResult.RegistrationPage}. The page is empty if that
     * configuration does not exist.
     *
     * @param configuration the configuration number
     * @param fromId the lowest client ID to return
     */
    record ListRegistrationsAt(long configuration, int fromId) implements AdminOperation {}

    /** Returns the change that created configuration {@code configuration} as an {@link AdminResult.ChangeProof}. */
    record ReadChangeProof(long configuration) implements AdminOperation {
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
    record AdoptPlan(Plan.Approved plan) implements AdminOperation {}

    /**
     * Like {@link AdoptPlan}, but waits until every new replica in the plan has sent {@link LearnerReady}. It replaces any plan
     * that is already waiting. A plan that changes nothing cancels the wait.
     */
    record StagePlanForLearners(Plan.Approved plan) implements AdminOperation {}

    /**
     * Reports that a learner has copied the state, and returns {@link AdminResult.ChangeResult}. Only the learner itself may
     * send it; see {@link LearnerIds}.
     */
    record LearnerReady() implements AdminOperation {}

    /** Returns the current era as an {@link AdminResult.EraStatus}. */
    record ReadEraStatus() implements AdminOperation {}

    /**
     * Schedules the activation of registrations in a cluster that has run without them. Returns {@link
     * AdminResult.ChangeResult} with the sequence number after which they apply. Has no effect if they are already active.
     */
    record ActivateRegistry() implements AdminOperation {}

    /**
     * Activates a different version of the application's state machine, which executes this operation itself. Returns
     * {@link AdminResult.ChangeResult} with the active version. A target version of 0 only queries the active version.
     */
    record ActivateService(ApprovedChange<ServiceChange> approved) implements ApplicationChange<ServiceChange> {}

    /**
     * Lists timers; answered by {@link AdminResult.TimerPage}.
     *
     * @param fromKey empty for the first page, otherwise {@link AdminResult.TimerPage#nextKey} of the previous page
     */
    record ListTimers(Bytes fromKey) implements AdminOperation {}

    /**
     * Cancels a bounded number of timers; answered by {@link AdminResult.ChangeResult} with that number. The administrator
     * repeats it until the number is 0.
     */
    record CancelTimers(ApprovedChange<TimerCancellation> approved) implements ApplicationChange<TimerCancellation> {}

    /** Returns the cluster's settings as an {@link AdminResult.Settings}. */
    record ReadSettings() implements AdminOperation {}

    /** Replaces the cluster's settings, and returns {@link AdminResult.ChangeResult} with their revision. */
    record ChangeSettings(ApprovedChange<SettingsChange> approved) implements ApplicationChange<SettingsChange> {}

    /**
     * Lists the clients' quotas as an {@link AdminResult.QuotaPage}.
     *
     * @param fromId the lowest client ID to return
     */
    record ListQuotas(int fromId) implements AdminOperation {}

    /** Sets or removes a client's quota, and returns {@link AdminResult.ChangeResult} with the settings' revision. */
    record ChangeQuota(ApprovedChange<QuotaChange> approved) implements ApplicationChange<QuotaChange> {}

    /** Executes a proposal in a cluster with a charter, and returns {@link AdminResult.ChangeResult}. */
    record SubmitProposal(Proposal.Approved approved) implements AdminOperation {}

    /** Adds, upgrades or retires a service with pinned jars, and returns {@link AdminResult.ChangeResult} with its version. */
    record ChangeJar(ApprovedChange<JarChange> approved) implements ApplicationChange<JarChange> {}

    /**
     * Lists the identities and used keys as {@link AdminResult.Reservations}. It needs {@link Feature#MEMBER_IDENTITIES}.
     *
     * @param afterKey the last key of the previous page, or empty for the first page
     */
    record ListReservations(Bytes afterKey) implements AdminOperation {}

    default Bytes encode() {
        WireWriter out = new WireWriter();
        if (this instanceof ChangeRegistration make) {
            out.u8(1);
            Change.put(out, make.approved());
        } else if (this instanceof ListRegistrations registered) {
            out.u8(2);
            out.u32(registered.fromId());
        } else if (this instanceof ReadChangeProof proof) {
            out.u8(3);
            out.i64(proof.configuration());
        } else if (this instanceof ListRegistrationsAt then) {
            out.u8(4);
            out.i64(then.configuration());
            out.u32(then.fromId());
        } else if (this instanceof AdoptPlan adopt) {
            out.u8(5);
            adopt.plan().put(out);
        } else if (this instanceof ReadEraStatus) {
            out.u8(6);
        } else if (this instanceof ActivateRegistry) {
            out.u8(7);
        } else if (this instanceof ActivateService serve) {
            out.u8(8);
            serve.approved().put(out);
        } else if (this instanceof StagePlanForLearners await) {
            out.u8(9);
            await.plan().put(out);
        } else if (this instanceof LearnerReady) {
            out.u8(10);
        } else if (this instanceof ListTimers list) {
            out.u8(11);
            out.bytes(list.fromKey());
        } else if (this instanceof CancelTimers cancel) {
            out.u8(12);
            cancel.approved().put(out);
        } else if (this instanceof ReadSettings) {
            out.u8(13);
        } else if (this instanceof ChangeSettings settings) {
            out.u8(14);
            settings.approved().put(out);
        } else if (this instanceof ListQuotas list) {
            out.u8(15);
            out.u32(list.fromId());
        } else if (this instanceof ChangeQuota quota) {
            out.u8(16);
            quota.approved().put(out);
        } else if (this instanceof SubmitProposal submit) {
            out.u8(17);
            submit.approved().put(out);
        } else if (this instanceof ChangeJar jar) {
            Action.ChangeJar action = jar.change().action();
            out.u8(action.minSteps() > 0 ? 22 : action.limits().isEmpty() ? 18 : action.confirmsOutcomes() ? 19 : 21);
            jar.approved().put(out);
        } else if (this instanceof ListReservations list) {
            out.u8(20);
            out.bytes(list.afterKey());
        }
        return out.toBytes();
    }

    /**
     * Decodes an operation.
     *
     * @throws MalformedMessage if {@code encoding} is invalid
     */
    static AdminOperation decode(Bytes encoding) {
        WireReader in = new WireReader(encoding);
        try {
            int code = in.u8("code", 22);
            AdminOperation operation = switch (code) {
                case 1 -> new ChangeRegistration(Change.read(in));
                case 2 -> new ListRegistrations(in.u32("from", Integer.MAX_VALUE));
                case 3 -> new ReadChangeProof(in.i64("number"));
                case 4 -> new ListRegistrationsAt(in.i64("number"), in.u32("from", Integer.MAX_VALUE));
                case 5 -> new AdoptPlan(Plan.Approved.read(in));
                case 6 -> new ReadEraStatus();
                case 7 -> new ActivateRegistry();
                case 8 -> new ActivateService(ServiceChange.read(in));
                case 9 -> new StagePlanForLearners(Plan.Approved.read(in));
                case 10 -> new LearnerReady();
                case 11 -> new ListTimers(in.bytes("from", Limits.KEY_BYTES_MAX));
                case 12 -> new CancelTimers(TimerCancellation.read(in));
                case 13 -> new ReadSettings();
                case 14 -> new ChangeSettings(SettingsChange.read(in));
                case 15 -> new ListQuotas(in.u32("from", Integer.MAX_VALUE));
                case 16 -> new ChangeQuota(QuotaChange.read(in));
                case 17 -> new SubmitProposal(Proposal.Approved.read(in));
                case 18, 19, 21 -> new ChangeJar(JarChange.read(in, code != 18, code != 21));
                case 20 -> new ListReservations(in.bytes("after", PublicKey.SIZE));
                case 22 -> new ChangeJar(JarChange.readWithPrice(in));
                default -> throw in.malformed(Reason.UNKNOWN_CODE, "code", "1 to 22", code);
            };
            in.requireEnd();
            return operation;
        } catch (IllegalArgumentException e) {
            throw new MalformedMessage(Reason.OUT_OF_RANGE, String.valueOf(e.getMessage()));
        }
    }
}
