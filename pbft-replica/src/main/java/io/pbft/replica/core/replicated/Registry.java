package io.pbft.replica.core.replicated;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.Learners;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryAgents;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.Renewal;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.membership.TimerCancellation;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.InvariantViolation;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Stores the clients and administrators with their keys and permissions. The registry is part of the replicated state
 * and only execution changes it, so all replicas execute a sequence number with the same registrations.
 *
 * <p><b>Key checks.</b> Replicas are at different sequence numbers, so a replica must not reject a proposal based on
 * its registry. Instead, a batch carries a key for each request, and the signature is verified against that key.
 * Execution then checks that the key is the client's current key. If it is not, the request is skipped as if it had
 * never been ordered. A change takes effect with the next batch.
 *
 * <p>A cluster without administrators has no registry and reads its clients from {@code cluster.json}.
 *
 * <p><b>Upgrade from version 1.</b> The replicas restart one at a time with a {@link GenesisRegistry} that is marked
 * {@link GenesisRegistry#NOT_YET}, and behave as before. An administrator's {@code Begin} is then executed at some
 * sequence number s, and the registry is active after s + L, where L is the window. A replica that proposes or accepts
 * a higher sequence number knows a stable checkpoint at or above s, so it has executed s or installed a later state. No
 * replica therefore mistakes such a batch for one without keys.
 *
 * <pre>
 * 'C' | id (4)       -&gt; a {@link Registration}
 * 'B' | id (4)       -&gt; the initial registration, if it has changed since
 * 'N'                -&gt; configuration number (8) | number of administrators that must sign a change (4)
 * 'H' | number (8)   -&gt; the signed change or plan that created this configuration, unless it is an old renewal
 * 'A'                -&gt; sequence number after which the registry is active (8), if {@code Begin} was executed
 * 'K'                -&gt; see {@link RenewalHistory}
 * 'P', 'W'           -&gt; see {@link ReconfigurationState}
 * </pre>
 *
 * <p>Not thread-safe.
 */
public final class Registry {
    private static final byte REGISTRATION = 'C';
    private static final byte FOUNDER = 'B';
    private static final byte NUMBER = 'N';
    private static final byte HISTORY = 'H';
    private static final byte AFTER = 'A';

    private final GenesisRegistry founders;
    private final ReconfigurationState plans;
    private final RenewalHistory renewals;
    private final TreeMap<Integer, Registration> byId = new TreeMap<>();
    private final TreeMap<Bytes, Integer> byKey = new TreeMap<>();

    /** The initial values of the registrations that have changed since. */
    private final TreeMap<Integer, Registration> first = new TreeMap<>();

    /** Every key that a changed registration has ever had, including those that {@link #byKey} has dropped. */
    private final TreeSet<Bytes> keysOfChanged = new TreeSet<>();

    private final TreeMap<Long, Bytes> history = new TreeMap<>();

    /** For each changed node, the numbers of the configurations that changed it. */
    private final TreeMap<Integer, TreeSet<Long>> changesOf = new TreeMap<>();

    private long number;
    private int clients;

    /** The sequence number after which the registry is active. */
    private long after;

    /** The IDs whose registrations changed since the last checkpoint. */
    private final TreeSet<Integer> changed = new TreeSet<>();

    private final TreeSet<Long> made = new TreeSet<>();

    private boolean begun;
    private boolean noticed;
    private final int window;

    public Registry(Config config) {
        this.founders = config.founders();
        this.after = founders.after();
        this.window = config.parameters().window();
        this.plans = new ReconfigurationState(config);
        this.renewals = new RenewalHistory(founders.prunesRenewals());
        begin();
    }

    /** Returns the state of membership changes. */
    public ReconfigurationState plans() {
        return plans;
    }

    /** Loads the initial registrations. They are first stored with the next checkpoint. */
    private void begin() {
        number = GenesisRegistry.FIRST_NUMBER;
        founders.registered().forEach(this::put);
        changed.addAll(byId.keySet());
    }

    private void put(Registration next) {
        Registration before = byId.put(next.id(), next);
        if (before != null) {
            byKey.remove(before.key().encoded());
            clients -= isServedClient(before) ? 1 : 0;
        }
        // Index revoked keys too. A key may have been revoked because it leaked, so it must not return under a new ID.
        byKey.put(next.key().encoded(), next.id());
        clients += isServedClient(next) ? 1 : 0;
    }

    private static boolean isServedClient(Registration one) {
        return one.active() && !one.isAdministrator();
    }

    /** Returns whether the cluster has a registry, which may not be active yet. */
    public boolean exists() {
        return founders.exist();
    }

    /** Returns whether the registry is active when {@code seq} is executed. */
    public boolean isInForce(long seq) {
        return exists() && seq > after;
    }

    /** Returns the sequence number after which the registry becomes active, or 0 if no activation is pending. */
    public long awaited(long lastExecuted) {
        return lastExecuted < after && after != GenesisRegistry.NOT_YET ? after : 0;
    }

    /** Returns true once, on the first call after an administrator's {@code Begin} has taken effect. */
    public boolean hasBegun(long lastExecuted) {
        boolean has = !noticed && founders.after() == GenesisRegistry.NOT_YET && isInForce(lastExecuted + 1);
        noticed |= has;
        return has;
    }

    /**
     * Returns whether the next batch may contain administrators' requests. Before activation they can request only
     * {@code Begin}.
     */
    public boolean acceptsAdminRequests(long lastExecuted) {
        return isInForce(lastExecuted + 1) || (exists() && after == GenesisRegistry.NOT_YET);
    }

    /** Returns the number of active clients. */
    public int clients() {
        return clients;
    }

    /** Returns whether a node may send requests, without checking its key. */
    public boolean serves(int id) {
        return !exists() || key(id) != null;
    }

    /** Whether a client was registered and has been revoked. A revocation cannot be undone. */
    public boolean isRevoked(int id) {
        Registration found = byId.get(id);
        return found != null && !found.active();
    }

    /** Returns the key of an active node, learner or recovery agent, or null. */
    @Nullable
    PublicKey key(int id) {
        if (Learners.has(id)) {
            return learners().get(id);
        }
        if (RecoveryAgents.has(id)) {
            return plans.recovery()
                    .agent(RecoveryAgents.replica(id))
                    .map(RecoveryPolicy.Agent::key)
                    .orElse(null);
        }
        Registration found = byId.get(id);
        return found == null || !found.active() ? null : found.key();
    }

    /** Returns whether {@code key} is still the client's key. */
    public boolean isCurrent(int id, @Nullable PublicKey key) {
        return !exists() || (key != null && key.equals(key(id)));
    }

    public Rights rights(int id) {
        Registration found = byId.get(id);
        return found == null ? Rights.ALL : found.rights();
    }

    /** Returns the keys of all active nodes, learners and recovery agents, for the verifier and the transport. */
    public Map<Integer, PublicKey> keys() {
        TreeMap<Integer, PublicKey> keys = new TreeMap<>();
        byId.values().stream().filter(Registration::active).forEach(one -> keys.put(one.id(), one.key()));
        keys.putAll(learners());
        plans.recovery().agents().forEach(agent -> keys.put(RecoveryAgents.client(agent.replica()), agent.key()));
        return keys;
    }

    /** Returns the learners' keys by the client IDs under which they send requests. */
    public Map<Integer, PublicKey> learners() {
        TreeMap<Integer, PublicKey> keys = new TreeMap<>();
        plans.learners().forEach(replica -> keys.put(Learners.client(replica.id()), replica.publicKey()));
        return keys;
    }

    /** Returns the administrators' key changes in order. The list is empty if they still have their initial keys. */
    public List<Succession> successions() {
        TreeMap<Long, Succession> found = new TreeMap<>();
        for (TreeSet<Long> numbers :
                changesOf.tailMap(Administrators.FIRST_ID, true).values()) {
            for (long made : numbers) {
                if (AdminOperation.decode(InvariantViolation.present(history.get(made), "a change is remembered"))
                        instanceof AdminOperation.Make make) {
                    found.put(made, new Succession(made, make.change()));
                }
            }
        }
        return List.copyOf(found.values());
    }

    /**
     * Builds a batch that carries the clients' keys if the registry is active. Each request must have been verified
     * with its client's current key.
     */
    public Batch batch(long seq, long timeMillis, List<Signed<Request>> requests) {
        if (!isInForce(seq)) {
            return new Batch(timeMillis, requests);
        }
        List<PublicKey> keys = new ArrayList<>(requests.size());
        for (Signed<Request> request : requests) {
            keys.add(InvariantViolation.present(key(request.statement().client()), "what waits is a client's"));
        }
        return new Batch(timeMillis, requests, keys);
    }

    /**
     * Returns whether request {@code index} of the batch at {@code seq} is signed with its client's current key and may
     * be executed.
     */
    public boolean admits(long seq, Batch batch, int index) {
        if (!isInForce(seq)) {
            // A batch without keys was verified against the configured keys. Keys in the batch would have bypassed
            // them.
            return batch.keys().isEmpty();
        }
        int client = batch.requests().get(index).statement().client();
        return !batch.keys().isEmpty() && batch.keys().get(index).equals(key(client));
    }

    // Administrative operations

    /**
     * The result of an administrative operation.
     *
     * @param changed the node that was registered, revoked or given a new key, if any; changes to {@link Learners} are
     *     not reported
     */
    public record Executed(Bytes result, OptionalInt changed) {
        Executed(AdminResult result) {
            this(result.encode(), OptionalInt.empty());
        }
    }

    /**
     * Executes an administrator's or learner's operation that was ordered at {@code seq}.
     *
     * @param client the sender
     * @param pageBytes the approximate size limit of a listing; one entry always fits
     */
    public Executed execute(long seq, int client, Bytes operation, long timeMillis, long pageBytes) {
        AdminOperation asked;
        try {
            asked = AdminOperation.decode(operation);
        } catch (MalformedMessage e) {
            // The empty operation is the only malformed one that passes the verifier.
            return new Executed(Bytes.EMPTY, OptionalInt.empty());
        }
        if (Learners.has(client) || asked instanceof AdminOperation.Ready) {
            boolean isReady = Learners.has(client) && asked instanceof AdminOperation.Ready;
            AdminResult.Verdict verdict =
                    isReady ? plans.ready(seq, Learners.replica(client)) : AdminResult.Verdict.NOT_POSSIBLE;
            return new Executed(new AdminResult.Made(verdict, number));
        }
        if (asked instanceof AdminOperation.Begin) {
            begin(seq);
            return new Executed(new AdminResult.Made(AdminResult.Verdict.DONE, after));
        }
        if (!isInForce(seq)) {
            return new Executed(new AdminResult.Made(AdminResult.Verdict.NOT_POSSIBLE, number));
        }
        AdminResult.Verdict forService = judgeForService(asked, timeMillis);
        if (forService == AdminResult.Verdict.DONE && activatesPruning(asked)) {
            renewals.activate();
        }
        if (forService != null) {
            // Any other accepted operation was executed by the application.
            return new Executed(new AdminResult.Made(forService, number));
        }
        if (asked instanceof AdminOperation.Make make) {
            AdminResult.Verdict verdict = judge(make.change(), timeMillis);
            OptionalInt changed = verdict == AdminResult.Verdict.DONE ? make(make.change()) : OptionalInt.empty();
            return new Executed(new AdminResult.Made(verdict, number).encode(), changed);
        }
        if (asked instanceof AdminOperation.Adopt adopt) {
            AdminResult.Verdict verdict = RecoveryAgents.has(client)
                    ? judgeRenewal(RecoveryAgents.replica(client), adopt.plan(), timeMillis)
                    : judge(adopt.plan(), timeMillis);
            if (verdict == AdminResult.Verdict.DONE) {
                adopt(seq, adopt.plan(), operation);
            }
            return new Executed(new AdminResult.Made(verdict, number));
        }
        if (asked instanceof AdminOperation.Await await) {
            AdminResult.Verdict verdict = judge(await.plan(), timeMillis);
            if (verdict == AdminResult.Verdict.DONE) {
                plans.await(seq, await.plan());
                remember(operation);
            }
            return new Executed(new AdminResult.Made(verdict, number));
        }
        if (asked instanceof AdminOperation.Registered registered) {
            return new Executed(
                    page(number, byId.tailMap(registered.from(), true).values(), pageBytes));
        }
        if (asked instanceof AdminOperation.RegisteredAt then) {
            return new Executed(page(then.number(), registeredAt(then.number(), then.from()), pageBytes));
        }
        if (asked instanceof AdminOperation.Standing) {
            return new Executed(plans.standing());
        }
        return new Executed(proof(((AdminOperation.Proof) asked).number()));
    }

    private void adopt(long seq, Plan.Approved plan, Bytes operation) {
        plans.adopt(seq, plan);
        remember(operation);
        renewals.add(number, plan);
        renewals.takeExpired().forEach((configuration, era) -> {
            history.remove(configuration);
            made.add(configuration);
            plans.remove(era);
        });
    }

    private static boolean activatesPruning(AdminOperation asked) {
        return asked instanceof AdminOperation.Serve serve
                && serve.change().change().service().equals(Renewal.PRUNING_SERVICE);
    }

    /**
     * Returns whether the application, rather than the registry, executes this administrative operation at {@code seq}.
     */
    public boolean isForService(long seq, Bytes operation, long timeMillis) {
        if (!isInForce(seq)) {
            return false;
        }
        try {
            AdminOperation asked = AdminOperation.decode(operation);
            return !activatesPruning(asked) && judgeForService(asked, timeMillis) == AdminResult.Verdict.DONE;
        } catch (MalformedMessage e) {
            return false;
        }
    }

    /** Decides whether an operation may access the application's state. Returns null for other kinds of operation. */
    private AdminResult.@Nullable Verdict judgeForService(AdminOperation asked, long timeMillis) {
        if (asked instanceof AdminOperation.Serve serve) {
            return judge(serve.change().approvals(), serve.change().change().validUntilMillis(), timeMillis);
        }
        if (asked instanceof AdminOperation.CancelTimers cancel) {
            TimerCancellation.Approved approved = cancel.cancellation();
            return judge(approved.approvals(), approved.cancellation().validUntilMillis(), timeMillis);
        }
        if (asked instanceof AdminOperation.ChangeSettings settings) {
            return judge(
                    settings.change().approvals(), settings.change().change().validUntilMillis(), timeMillis);
        }
        boolean reads = asked instanceof AdminOperation.ListTimers || asked instanceof AdminOperation.ReadSettings;
        return reads ? AdminResult.Verdict.DONE : null;
    }

    private AdminResult.Verdict judge(List<Change.Approval> approvals, long validUntilMillis, long timeMillis) {
        if (!isApproved(approvals)) {
            return AdminResult.Verdict.NOT_APPROVED;
        }
        return timeMillis <= validUntilMillis ? AdminResult.Verdict.DONE : AdminResult.Verdict.TOO_LATE;
    }

    private void begin(long seq) {
        if (after == GenesisRegistry.NOT_YET) {
            after = seq + window;
            begun = true;
        }
    }

    private AdminResult proof(long of) {
        Bytes found = history.get(of);
        if (found == null) {
            return new AdminResult.Proof(Optional.empty());
        }
        AdminOperation made = AdminOperation.decode(found);
        if (made instanceof AdminOperation.Adopt adopt) {
            return new AdminResult.PlanProof(adopt.plan());
        }
        return made instanceof AdminOperation.Await await
                ? new AdminResult.PlanProof(await.plan())
                : new AdminResult.Proof(Optional.of(((AdminOperation.Make) made).change()));
    }

    private boolean isApproved(List<Change.Approval> approvals) {
        return approvals.stream()
                        .map(approval -> byKey.get(approval.by().encoded()))
                        .filter(id -> id != null && id >= Administrators.FIRST_ID)
                        .count()
                >= founders.needed();
    }

    private AdminResult.Verdict judge(Plan.Approved approved, long timeMillis) {
        if (!isApproved(approved.approvals())) {
            return AdminResult.Verdict.NOT_APPROVED;
        }
        if (timeMillis > approved.plan().validUntilMillis()) {
            return AdminResult.Verdict.TOO_LATE;
        }
        if (wasMade(approved.plan())) {
            return AdminResult.Verdict.OUTDATED;
        }
        return hasRegisteredKey(approved.plan()) ? AdminResult.Verdict.KEY_IN_USE : plans.judge(approved.plan());
    }

    private AdminResult.Verdict judgeRenewal(int replica, Plan.Approved approved, long timeMillis) {
        AdminResult.Verdict verdict = plans.judgeRenewal(replica, approved, timeMillis);
        if (verdict != AdminResult.Verdict.DONE) {
            return verdict;
        }
        // A former key may have been rotated because it leaked.
        boolean reusesKey = approved.plan().replicas().stream()
                .anyMatch(one -> one.id() == replica
                        && keysOfChanged.contains(one.publicKey().encoded()));
        return reusesKey || hasRegisteredKey(approved.plan()) ? AdminResult.Verdict.KEY_IN_USE : verdict;
    }

    /** Returns whether the plan gives a client's or administrator's key to a replica or recovery agent. */
    private boolean hasRegisteredKey(Plan plan) {
        return plan.keys().stream().anyMatch(key -> byKey.containsKey(key.encoded()));
    }

    /**
     * Returns whether this signed plan was already executed. A waiting plan that was replaced still names the next era.
     * If it could be replayed, a single administrator could bring back a replica that the administrators jointly
     * removed.
     */
    private boolean wasMade(Plan plan) {
        for (Bytes made : history.descendingMap().values()) {
            AdminOperation operation = AdminOperation.decode(made);
            Plan before = operation instanceof AdminOperation.Await await
                    ? await.plan().plan()
                    : operation instanceof AdminOperation.Adopt adopt
                            ? adopt.plan().plan()
                            : null;
            if (before != null && (before.era() < plan.era() || before.equals(plan))) {
                return before.equals(plan);
            }
        }
        return false;
    }

    private AdminResult.Verdict judge(Change.Approved approved, long timeMillis) {
        Registration next = approved.change().next();
        Registration before = byId.get(next.id());
        if (!isApproved(approved.approvals())) {
            return AdminResult.Verdict.NOT_APPROVED;
        }
        if (timeMillis > approved.change().validUntilMillis()) {
            return AdminResult.Verdict.TOO_LATE;
        }
        if ((before == null ? 0 : before.number()) != next.number() || (before != null && !before.active())) {
            return AdminResult.Verdict.OUTDATED;
        }
        Integer owner = byKey.get(next.key().encoded());
        boolean own = owner != null && owner == next.id();
        if (next.active() && (plans.hasReplica(next.key()) || (owner != null && !own))) {
            return AdminResult.Verdict.KEY_IN_USE;
        }
        if (before != null && !next.active() && !before.key().equals(next.key())) {
            // If a revocation changed the key, the key index would differ between a replica that executed it and a
            // replica that loaded it from a checkpoint.
            return AdminResult.Verdict.NOT_POSSIBLE;
        }
        // Client IDs are assigned consecutively, so that a listing of the clients has no gaps.
        int free = byId.headMap(Administrators.FIRST_ID).size();
        boolean possible = next.isAdministrator()
                ? before != null && next.active()
                : before != null || (next.active() && next.id() == free && free < Limits.CLIENTS_MAX);
        return possible ? AdminResult.Verdict.DONE : AdminResult.Verdict.NOT_POSSIBLE;
    }

    /** Applies a change and returns the ID of the node if its effective key changed. */
    private OptionalInt make(Change.Approved approved) {
        Registration next = approved.change().next();
        Registration founder = byId.get(next.id());
        if (founder != null && founder.number() == GenesisRegistry.FIRST_NUMBER) {
            first.put(next.id(), founder);
            keysOfChanged.add(founder.key().encoded());
        }
        keysOfChanged.add(next.key().encoded());
        PublicKey before = key(next.id());
        remember(new AdminOperation.Make(approved).encode());
        put(since(next, number));
        changed.add(next.id());
        changesOf.computeIfAbsent(next.id(), id -> new TreeSet<>()).add(number);
        return Objects.equals(before, key(next.id())) ? OptionalInt.empty() : OptionalInt.of(next.id());
    }

    /** Records {@code operation} in the history under the next configuration number. */
    private void remember(Bytes operation) {
        number++;
        history.put(number, operation);
        made.add(number);
    }

    private AdminResult.Page page(long at, Iterable<Registration> registered, long bytes) {
        List<Registration> page = new ArrayList<>();
        WireWriter size = new WireWriter();
        for (Registration next : registered) {
            next.put(size);
            if (!page.isEmpty() && (page.size() == AdminResult.Page.REGISTRATIONS_MAX || size.size() > bytes)) {
                return new AdminResult.Page(at, founders.needed(), page, true);
            }
            page.add(next);
        }
        return new AdminResult.Page(at, founders.needed(), page, false);
    }

    /** Returns enough registrations to fill a page, starting at ID {@code from}, as of configuration {@code then}. */
    private List<Registration> registeredAt(long then, int from) {
        List<Registration> found = new ArrayList<>();
        if (then < GenesisRegistry.FIRST_NUMBER || then > number) {
            return found;
        }
        for (Registration now : byId.tailMap(from, true).values()) {
            int id = now.id();
            TreeSet<Long> changes = changesOf.get(id);
            Long last = changes == null ? null : changes.floor(then);
            Registration founder = changes == null ? now : first.get(id);
            if (last != null) {
                found.add(since(
                        InvariantViolation.present(change(last), "a change is remembered")
                                .next(),
                        last));
            } else if (founder != null) {
                found.add(founder);
            }
            if (found.size() > AdminResult.Page.REGISTRATIONS_MAX) {
                return found;
            }
        }
        return found;
    }

    /** Returns the change that created a configuration, or null if a plan created it or it does not exist. */
    private @Nullable Change change(long of) {
        Bytes found = history.get(of);
        return found != null && AdminOperation.decode(found) instanceof AdminOperation.Make make
                ? make.change().change()
                : null;
    }

    private static Registration since(Registration next, long number) {
        return new Registration(next.id(), next.key(), next.name(), next.rights(), next.active(), number);
    }

    // Checkpoints

    /**
     * Adds the entries that changed since the last checkpoint to {@code changes}, for the checkpoint at {@code seq}.
     */
    public void drain(long seq, Map<Bytes, Optional<Bytes>> changes) {
        if (begun) {
            changes.put(
                    Bytes.wrap(new byte[] {AFTER}),
                    Optional.of(Bytes.wrap(
                            ByteBuffer.allocate(Long.BYTES).putLong(after).array())));
            begun = false;
        }
        if (!isInForce(seq)) {
            return;
        }
        if (!changed.isEmpty() || !made.isEmpty()) {
            changes.put(
                    Bytes.wrap(new byte[] {NUMBER}),
                    Optional.of(Bytes.wrap(ByteBuffer.allocate(Long.BYTES + Integer.BYTES)
                            .putLong(number)
                            .putInt(founders.needed())
                            .array())));
        }
        for (int id : changed) {
            Registration now = InvariantViolation.present(byId.get(id), "what changed is registered");
            changes.put(registrationKey(id), Optional.of(encoded(now)));
            Registration founder = first.get(id);
            if (founder != null) {
                changes.put(key(FOUNDER, Integer.BYTES, id), Optional.of(encoded(founder)));
            }
        }
        for (long one : made) {
            changes.put(historyKey(one), Optional.ofNullable(history.get(one)));
        }
        changed.clear();
        made.clear();
        plans.drain(changes);
        renewals.drain(changes);
    }

    private static Bytes encoded(Registration one) {
        WireWriter content = new WireWriter();
        one.put(content);
        return content.toBytes();
    }

    static Bytes registrationKey(int id) {
        return key(REGISTRATION, Integer.BYTES, id);
    }

    static Bytes historyKey(long number) {
        return key(HISTORY, Long.BYTES, number);
    }

    private static Bytes key(byte kind, int bytes, long value) {
        ByteBuffer key = ByteBuffer.allocate(1 + bytes).put(kind);
        return Bytes.wrap((bytes == Integer.BYTES ? key.putInt((int) value) : key.putLong(value)).array());
    }

    /** Replaces the registry with the contents of a checkpoint. Unrelated entries are skipped. */
    public void load(List<StateView.Entry> entries) {
        byId.clear();
        byKey.clear();
        first.clear();
        keysOfChanged.clear();
        history.clear();
        renewals.load(entries);
        changesOf.clear();
        changed.clear();
        made.clear();
        begun = false;
        after = founders.after();
        clients = 0;
        number = 0;
        boolean found = false;
        for (StateView.Entry entry : entries) {
            ByteBuffer key = entry.key().asReadOnlyBuffer();
            byte kind = key.get();
            if (kind == REGISTRATION) {
                put(Registration.read(new WireReader(entry.value())));
            } else if (kind == FOUNDER) {
                first.put(key.getInt(), Registration.read(new WireReader(entry.value())));
            } else if (kind == NUMBER) {
                found = true;
                number = entry.value().asReadOnlyBuffer().getLong();
            } else if (kind == AFTER) {
                after = entry.value().asReadOnlyBuffer().getLong();
            } else if (kind == HISTORY) {
                long made = key.getLong();
                history.put(made, entry.value());
                AdminOperation operation = AdminOperation.decode(entry.value());
                if (operation instanceof AdminOperation.Adopt adopt) {
                    renewals.add(made, adopt.plan());
                } else if (operation instanceof AdminOperation.Make make) {
                    Change change = make.change().change();
                    changesOf
                            .computeIfAbsent(change.next().id(), none -> new TreeSet<>())
                            .add(made);
                    keysOfChanged.add(change.next().key().encoded());
                }
            }
        }
        first.values().forEach(founder -> keysOfChanged.add(founder.key().encoded()));
        plans.load(entries);
        if (!found) {
            begin();
        }
    }
}
