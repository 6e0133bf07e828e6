package io.pbft.protocol.membership;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.governance.GrantStatus;
import io.pbft.protocol.governance.Identities;
import io.pbft.protocol.governance.LedgerBudget;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import java.util.Optional;

/**
 * The result of an {@link AdminOperation}.
 *
 * <p>A result starts with its code as a u8. The fields use the types of docs/reference/wire-format.md:
 *
 * <ul>
 *   <li>1, verdict: the code of the verdict u8, number i64.
 *   <li>2, registrations: number i64, needed u32, list of registration, more bool.
 *   <li>3, change: the optional fields of operation 1.
 *   <li>4, plan: the fields of operation 5.
 *   <li>5, era: number i64, id digest, base seq i64, base state digest, leader u8, optional fields of operation 5,
 *       boundary i64 (0 if none is scheduled), optional fields of the pending operation 9, ready learners list of u8.
 *   <li>6, timers: list of (service bytes, client u32, name bytes, failed bool, time i64), next bytes (empty on the
 *       last page).
 *   <li>7, settings: revision i64, limit i64, size i64, measuring bool, disabled services.
 *   <li>8, quotas: list of (client u32, limit i64, usage i64) ascending by client, more bool.
 *   <li>9, ledger budgets: list of (organization text, bytesPerDay i64, usage i64).
 *   <li>10, grant: grant, active clients list of u32, changes u32, client with the shared quota optional u32.
 *   <li>11, reservations: expulsions as list of (name text, count u32), restored identities as list of (name text,
 *       generation u32), used keys that no client has as ascending list of key, more bool.
 * </ul>
 */
public sealed interface AdminResult {
    /** The outcome of a change, with its wire code. */
    enum Verdict {
        DONE(0),
        /** The state that the change was based on has been modified since. */
        OUTDATED(1),
        /** The change has expired. */
        TOO_LATE(2),
        /** Too few administrators signed the change. */
        NOT_APPROVED(3),
        /** A different node already uses this key. */
        KEY_IN_USE(4),
        /** The change would exceed the client limit or remove an administrator. */
        NOT_POSSIBLE(5),
        /** A different plan has been adopted and is not yet active. */
        BOUNDARY_PENDING(6),
        /** Fewer than a quorum of the planned members are current members with the same key. */
        TOO_FEW_STAY(7),
        /** The proposal is for a different cluster. */
        FOREIGN_CLUSTER(8),
        /** An approval is not from the current approval key of an organization. */
        FOREIGN_APPROVAL(9),
        /** An organization approved twice. */
        DUPLICATE_APPROVAL(10),
        /** The proposal was accepted before. */
        ALREADY_EXECUTED(11),
        /** The charter that the proposal names has been replaced. */
        STALE(12),
        /** The cluster has a charter, so the signatures of administrators authorize nothing. */
        PROPOSAL_REQUIRED(13);

        private final int code;

        Verdict(int code) {
            this.code = code;
        }

        private static Verdict of(int code) {
            for (Verdict verdict : values()) {
                if (verdict.code == code) {
                    return verdict;
                }
            }
            throw new IllegalArgumentException("verdict: expected 0 to 13, found " + code);
        }
    }

    /**
     * The result of a change.
     *
     * @param number the number of the new configuration, or of the current one if nothing changed
     */
    record ChangeResult(Verdict verdict, long number) implements AdminResult {}

    /**
     * A page of registrations.
     *
     * @param configuration the number of the current or requested configuration
     * @param requiredApprovals the number of administrators that must sign a change
     * @param registrations the registrations, in ascending ID order
     * @param hasMore whether further pages follow
     */
    record RegistrationPage(
            long configuration, int requiredApprovals, List<Registration> registrations, boolean hasMore)
            implements AdminResult {
        public static final int REGISTRATIONS_MAX = 1_024;

        /** The maximum total size of the registrations in a page. */
        public static final int BYTES_MAX = 128 << 10;

        public RegistrationPage {
            registrations = List.copyOf(registrations);
        }
    }

    /** The signed change that created a configuration, or empty if no change created one with that number. */
    record ChangeProof(Optional<Change.Approved> change) implements AdminResult {}

    /** The result of {@link AdminOperation.ReadChangeProof} if a plan created the configuration. */
    record PlanProof(Plan.Approved plan) implements AdminResult {}

    /**
     * The current era; see {@link io.pbft.protocol.Era}.
     *
     * @param plan the plan that created the era; empty in era 0
     * @param boundary the last sequence number of the era if a next plan has been adopted, and otherwise 0
     * @param waitingPlan a plan that is waiting for its new replicas to copy the state
     * @param readyLearners the new replicas that have copied the state
     */
    record EraStatus(
            long number,
            Digest id,
            long baseSeq,
            Digest baseRoot,
            int firstPrimary,
            Optional<Plan.Approved> plan,
            long boundary,
            Optional<Plan.Approved> waitingPlan,
            List<Integer> readyLearners)
            implements AdminResult {
        public EraStatus {
            readyLearners = List.copyOf(readyLearners);
        }
    }

    /**
     * A page of timers.
     *
     * @param nextKey where the next page starts; empty on the last page
     */
    record TimerPage(List<TimerInfo> timers, Bytes nextKey) implements AdminResult {
        public TimerPage {
            timers = List.copyOf(timers);
        }
    }

    /** The result of {@link AdminOperation.ReadSettings}. */
    record Settings(ClusterSettings settings) implements AdminResult {}

    /** A page of quotas, in ascending order of client IDs. */
    record QuotaPage(List<ClientQuota> quotas, boolean hasMore) implements AdminResult {
        public QuotaPage {
            quotas = List.copyOf(quotas);
        }
    }

    /** The default ledger budget, if it is set, and the budget of each organization that has one. */
    record LedgerBudgets(List<LedgerBudget> budgets) implements AdminResult {
        public LedgerBudgets {
            budgets = List.copyOf(budgets);
        }
    }

    /** The grant of one organization. */
    record GrantEntry(GrantStatus status) implements AdminResult {}

    /** The identities, and a page of the used keys in ascending order. The keys that clients have now are omitted. */
    record Reservations(Identities identities, List<PublicKey> keys, boolean hasMore) implements AdminResult {
        public Reservations {
            keys = List.copyOf(keys);
        }
    }

    default Bytes encode() {
        WireWriter out = new WireWriter();
        switch (this) {
            case ChangeResult changeResult -> {
                out.u8(1);
                out.u8(changeResult.verdict().code);
                out.i64(changeResult.number());
            }
            case RegistrationPage page -> {
                out.u8(2);
                out.i64(page.configuration());
                out.u32(page.requiredApprovals());
                out.list(page.registrations(), each -> each.put(out));
                out.bool(page.hasMore());
            }
            case ChangeProof proof -> {
                out.u8(3);
                out.bool(proof.change().isPresent());
                proof.change().ifPresent(change -> Change.put(out, change));
            }
            case PlanProof proof -> {
                out.u8(4);
                proof.plan().put(out);
            }
            case EraStatus status -> {
                out.u8(5);
                out.i64(status.number());
                out.digest(status.id());
                out.i64(status.baseSeq());
                out.digest(status.baseRoot());
                out.u8(status.firstPrimary());
                out.bool(status.plan().isPresent());
                status.plan().ifPresent(plan -> plan.put(out));
                out.i64(status.boundary());
                out.bool(status.waitingPlan().isPresent());
                status.waitingPlan().ifPresent(plan -> plan.put(out));
                out.list(status.readyLearners(), out::u8);
            }
            case TimerPage page -> {
                out.u8(6);
                out.list(page.timers(), timer -> timer.put(out));
                out.bytes(page.nextKey());
            }
            case Settings settings -> {
                out.u8(7);
                settings.settings().put(out);
            }
            case QuotaPage page -> {
                out.u8(8);
                out.list(page.quotas(), quota -> quota.put(out));
                out.bool(page.hasMore());
            }
            case LedgerBudgets list -> {
                out.u8(9);
                LedgerBudget.putAll(out, list.budgets());
            }
            case GrantEntry entry -> {
                out.u8(10);
                out.raw(entry.status().encode());
            }
            case Reservations page -> {
                out.u8(11);
                page.identities().put(out);
                out.list(page.keys(), key -> Registration.putKey(out, key));
                out.bool(page.hasMore());
            }
        }
        return out.toBytes();
    }

    /**
     * Decodes a result.
     *
     * @throws MalformedMessage if {@code encoding} is invalid
     */
    static AdminResult decode(Bytes encoding) {
        WireReader in = new WireReader(encoding);
        try {
            int code = in.u8("code", 11);
            AdminResult result = switch (code) {
                case 1 -> new ChangeResult(Verdict.of(in.u8("verdict", 255)), in.i64("number"));
                case 2 -> readRegistrationPage(in);
                case 3 -> new ChangeProof(in.bool("present") ? Optional.of(Change.read(in)) : Optional.empty());
                case 4 -> new PlanProof(Plan.Approved.read(in));
                case 5 -> readEraStatus(in);
                case 6 -> readTimers(in);
                case 7 -> new Settings(ClusterSettings.read(in));
                case 8 -> readQuotas(in);
                case 9 -> new LedgerBudgets(LedgerBudget.readAll(in));
                case 10 -> new GrantEntry(GrantStatus.read(in));
                case 11 -> readReservations(in);
                default -> throw in.malformed(Reason.UNKNOWN_CODE, "code", "1 to 11", code);
            };
            in.requireEnd();
            return result;
        } catch (IllegalArgumentException e) {
            throw new MalformedMessage(Reason.OUT_OF_RANGE, String.valueOf(e.getMessage()));
        }
    }

    private static EraStatus readEraStatus(WireReader in) {
        return new EraStatus(
                in.i64("number"),
                in.digest("id"),
                in.i64("base"),
                in.digest("root"),
                in.u8("leader", Limits.REPLICAS_MAX - 1),
                readPlan(in),
                in.i64("border"),
                readPlan(in),
                readReadyLearners(in));
    }

    private static Optional<Plan.Approved> readPlan(WireReader in) {
        return in.bool("plan present") ? Optional.of(Plan.Approved.read(in)) : Optional.empty();
    }

    private static List<Integer> readReadyLearners(WireReader in) {
        return in.list("ready", Limits.REPLICAS_MAX, 1, () -> in.u8("ready", Limits.REPLICAS_MAX - 1));
    }

    private static TimerPage readTimers(WireReader in) {
        List<TimerInfo> timers = in.list("timers", Integer.MAX_VALUE, Long.BYTES, () -> TimerInfo.read(in));
        return new TimerPage(timers, in.bytes("next", Limits.KEY_BYTES_MAX));
    }

    private static Reservations readReservations(WireReader in) {
        Identities identities = Identities.read(in);
        List<PublicKey> keys = in.list("keys", Integer.MAX_VALUE, PublicKey.SIZE, () -> Registration.readKey(in));
        return new Reservations(identities, keys, in.bool("more"));
    }

    private static QuotaPage readQuotas(WireReader in) {
        List<ClientQuota> quotas =
                in.list("quotas", Limits.CLIENTS_MAX, ClientQuota.ENCODED_BYTES, () -> ClientQuota.read(in));
        return new QuotaPage(quotas, in.bool("more"));
    }

    private static RegistrationPage readRegistrationPage(WireReader in) {
        long number = in.i64("number");
        int needed = in.u32("needed", Administrators.MAX);
        List<Registration> registered =
                in.list("registered", RegistrationPage.REGISTRATIONS_MAX, 1, () -> Registration.read(in));
        return new RegistrationPage(number, needed, registered, in.bool("more"));
    }
}
