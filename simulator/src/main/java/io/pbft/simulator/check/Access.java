package io.pbft.simulator.check;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.Learners;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryAgents;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.Promise;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Supplier;

/**
 * Checks access control with an independent model of the client registry. It derives the registry at each sequence
 * number from the initial members and the administrative changes in the log. It then compares the operations, replies
 * and served keys of correct replicas with that registry. Not thread-safe.
 */
final class Access {
    private final Findings findings;
    private final GenesisRegistry founders;
    private final Digest clusterId;
    private final SignatureScheme scheme;
    private final Borders borders;

    /** The keys of all past and present replicas, which no client or administrator may use. */
    private final Set<PublicKey> replicaKeys = new HashSet<>();

    /** Used only for lookups, so the iteration order cannot affect a run. */
    private final Map<Digest, Batch> batches = new HashMap<>();

    /** The administrative operations by digest. Used only for lookups. */
    private final Map<Digest, Bytes> asked = new HashMap<>();

    /** The registry after each sequence number at which it changes. */
    private final TreeMap<Long, TreeMap<Integer, Registration>> registered = new TreeMap<>();

    private long number = 1;

    /** The last executed sequence number, and whether its administrative replies have been processed. */
    private long last;

    private boolean answered = true;

    /** Administrative operations take effect after this sequence number. */
    private long begins;

    private final int window;

    /**
     * Creates the checker.
     *
     * @param scheme verifies the signatures of administrators
     * @param window the log window of the first era
     */
    Access(
            Findings findings,
            GenesisRegistry founders,
            Digest clusterId,
            SignatureScheme scheme,
            Borders borders,
            int window) {
        this.window = window;
        this.begins = founders.after();
        this.borders = borders;
        this.findings = findings;
        this.founders = founders;
        this.clusterId = clusterId;
        this.scheme = scheme;
        TreeMap<Integer, Registration> first = new TreeMap<>();
        founders.registered().forEach(one -> first.put(one.id(), one));
        registered.put(0L, first);
        replicaKeys.addAll(founders.replicas());
    }

    private TreeMap<Integer, Registration> after(long seq) {
        return registered.floorEntry(seq).getValue();
    }

    private Optional<Registration> served(int client, long seq) {
        return Optional.ofNullable(after(seq).get(client)).filter(Registration::active);
    }

    /** Checks an effect that a correct replica's core emitted. */
    public void wanted(int replica, Effect effect) {
        if (founders.needed() == 0) {
            return;
        }
        if (effect instanceof Effect.Bind bind) {
            if (bind.promise() instanceof Promise.Propose propose) {
                proposed(propose.prePrepare().digest(), propose.batch());
            } else if (bind.promise() instanceof Promise.AgreeTo agree) {
                proposed(agree.prepare().digest(), agree.proposal().batch());
            }
        } else if (effect instanceof Effect.Execute execute) {
            executed(replica, execute);
        } else if (effect instanceof Effect.Reply reply) {
            administered(replica, reply);
        } else if (effect instanceof Effect.Query query) {
            Optional<Registration> client = served(query.client(), query.seq());
            demand(
                    client.filter(one -> one.rights().equals(query.rights())).isPresent(),
                    () -> "replica " + replica + " lets client " + query.client() + " read after " + query.seq()
                            + " with " + query.rights() + ", and it is " + client);
        }
    }

    private void executed(int replica, Effect.Execute execute) {
        if (execute.seq() == last + 1) {
            last = execute.seq();
            answered = false;
        }
        Batch batch = batches.get(execute.seed());
        if (execute.seq() != last || batch == null) {
            return;
        }
        for (Effect.Call call : execute.calls()) {
            Optional<Registration> client = served(call.client(), last - 1);
            demand(
                    client.filter(one -> one.rights().equals(call.rights()) && asked(last, batch, call, one.key()))
                            .isPresent(),
                    () -> "replica " + replica + " executes at " + execute.seq() + " for client " + call.client()
                            + " with " + call.rights() + ": " + call.operation().toUtf8()
                            + ", which is not signed with the key of " + client);
            if (call.client() >= Administrators.FIRST_ID) {
                boolean isAgreed = AdminOperation.decode(call.operation()) instanceof AdminOperation.Serve serve
                        && isApproved(serve.change().approvals())
                        && serve.change().isSigned(clusterId, scheme)
                        && execute.timeMillis() <= serve.change().change().validUntilMillis();
                demand(
                        isAgreed,
                        () -> "replica " + replica + " gives the application at " + execute.seq()
                                + " what too few administrators have signed in time: " + call);
            }
        }
    }

    private boolean asked(long seq, Batch batch, Effect.Call call, PublicKey key) {
        if (seq <= begins || batch.keys().isEmpty()) {
            // Batches from version 1 carry no keys. Their requests are verified with the initial keys elsewhere.
            return seq <= begins && batch.keys().isEmpty();
        }
        for (int i = 0; i < batch.requests().size(); i++) {
            Request request = batch.requests().get(i).statement();
            if (request.client() == call.client()
                    && batch.keys().get(i).equals(key)
                    && request.operations().contains(call.operation())) {
                return true;
            }
        }
        return false;
    }

    /** The first replica to execute a sequence number emits all its replies together, in execution order. */
    private void administered(int replica, Effect.Reply reply) {
        if (answered || reply.answers().stream().noneMatch(answer -> answer.seq() == last)) {
            return;
        }
        answered = true;
        for (Effect.UnsignedReply answer : reply.answers()) {
            if (answer.client() >= Administrators.FIRST_ID
                    && answer.seq() == last
                    && answer.outcome() == Outcome.EXECUTED
                    && !answer.result().isEmpty()) {
                operation(answer.operation()).ifPresent(operation -> compare(replica, operation, answer));
            }
        }
    }

    private void proposed(Digest digest, Batch batch) {
        if (batches.put(digest, batch) != null) {
            return;
        }
        for (Signed<Request> request : batch.requests()) {
            if (request.statement().client() >= Administrators.FIRST_ID) {
                request.statement().operations().forEach(one -> asked.put(Digest.of(one), one));
            }
        }
    }

    /** Finds an administrative operation by digest among all proposed batches. */
    private Optional<AdminOperation> operation(Digest digest) {
        return Optional.ofNullable(asked.get(digest)).map(AdminOperation::decode);
    }

    private void compare(int replica, AdminOperation operation, Effect.UnsignedReply answer) {
        AdminResult told = AdminResult.decode(answer.result());
        if (operation instanceof AdminOperation.Begin || last <= begins) {
            begin(replica, operation, told);
            return;
        }
        if (operation instanceof AdminOperation.Make make && told instanceof AdminResult.Made made) {
            boolean allowed = isAllowed(make.change(), answer.timeMillis());
            if (allowed) {
                make(make.change().change().next());
            }
            demand(
                    allowed == (made.verdict() == AdminResult.Verdict.DONE) && made.number() == number,
                    () -> "replica " + replica + " answers " + made + " at " + last + " to " + make + ", which is "
                            + (allowed ? "" : "not ") + "allowed, and the configuration has the number " + number);
        } else if (operation instanceof AdminOperation.Adopt adopt && told instanceof AdminResult.Made made) {
            boolean isAuthorized = RecoveryAgents.has(answer.client())
                    ? isRenewal(adopt.plan(), answer, made)
                    : isApproved(adopt.plan().approvals());
            planned(replica, adopt.plan(), isAuthorized, made, borders::adopted);
        } else if (operation instanceof AdminOperation.Await await && told instanceof AdminResult.Made made) {
            planned(replica, await.plan(), isApproved(await.plan().approvals()), made, borders::awaits);
        } else if (operation instanceof AdminOperation.Ready && told instanceof AdminResult.Made made) {
            boolean isToJoin = Learners.has(answer.client()) && borders.ready(last, Learners.replica(answer.client()));
            demand(
                    isToJoin == (made.verdict() == AdminResult.Verdict.DONE),
                    () -> "replica " + replica + " answers " + made + " at " + last + " to client " + answer.client()
                            + ", which is " + (isToJoin ? "" : "not ") + "to join and says that it has the state");
        } else if (operation instanceof AdminOperation.Registered asked && told instanceof AdminResult.Page page) {
            List<Registration> expected =
                    new ArrayList<>(after(last).tailMap(asked.from(), true).values());
            int shown = Math.min(page.registered().size(), expected.size());
            demand(
                    page.number() == number
                            && page.registered().equals(expected.subList(0, shown))
                            && page.more() == (shown < expected.size())
                            && (shown > 0 || expected.isEmpty()),
                    () -> "replica " + replica + " says at " + last + " that these are registered: " + page
                            + "; the order gives number " + number + " and " + after(last));
        }
    }

    /** Reports an accepted renewal that breaks a rule. Returns whether the preceding era has a plan to renew. */
    private boolean isRenewal(Plan.Approved approved, Effect.UnsignedReply answer, AdminResult.Made made) {
        int owner = RecoveryAgents.replica(answer.client());
        Set<PublicKey> used = new HashSet<>(replicaKeys);
        registered.values().forEach(registry -> registry.values().forEach(one -> used.add(one.key())));
        Optional<Plan> before = borders.plan(approved.plan().era() - 1, last);
        if (made.verdict() == AdminResult.Verdict.DONE) {
            before.flatMap(plan -> Renewals.violation(plan, approved, owner, answer.timeMillis(), used))
                    .ifPresent(why -> findings.report(
                            Check.ACCESS, "the renewal of replica " + owner + " at " + last + " " + why));
        }
        return before.isPresent();
    }

    private void planned(
            int replica,
            Plan.Approved approved,
            boolean isAuthorized,
            AdminResult.Made made,
            BiConsumer<Long, Plan> accepted) {
        if (made.verdict() == AdminResult.Verdict.DONE) {
            demand(
                    isAuthorized && approved.isSigned(clusterId, scheme),
                    () -> "replica " + replica + " takes at " + last + " what too few have signed: " + approved);
            number++;
            approved.plan().replicas().forEach(one -> replicaKeys.add(one.publicKey()));
            accepted.accept(last, approved.plan());
        }
        demand(
                made.number() == number,
                () -> "replica " + replica + " answers " + made + " at " + last + " to a plan, and the configuration"
                        + " has the number " + number);
    }

    /** Before activation, administrators can only request the activation, and it happens only once. */
    private void begin(int replica, AdminOperation operation, AdminResult told) {
        boolean asksForIt = operation instanceof AdminOperation.Begin;
        if (asksForIt && begins == GenesisRegistry.NOT_YET) {
            begins = last + window;
        }
        AdminResult expected = asksForIt
                ? new AdminResult.Made(AdminResult.Verdict.DONE, begins)
                : new AdminResult.Made(AdminResult.Verdict.NOT_POSSIBLE, number);
        demand(
                told.equals(expected),
                () -> "replica " + replica + " answers " + told + " at " + last + " to " + operation + ", expected "
                        + expected);
    }

    private boolean isApproved(List<Change.Approval> approvals) {
        Set<PublicKey> signed = new HashSet<>();
        approvals.forEach(approval -> signed.add(approval.by()));
        return after(last).values().stream()
                        .filter(one -> one.isAdministrator() && signed.contains(one.key()))
                        .count()
                >= founders.needed();
    }

    private boolean isAllowed(Change.Approved approved, long timeMillis) {
        Registration next = approved.change().next();
        Registration before = after(last).get(next.id());
        boolean isFree = !replicaKeys.contains(next.key())
                && after(last).values().stream().noneMatch(one -> one.key().equals(next.key()));
        boolean fits = before == null
                ? next.number() == 0 && next.active() && isFree && next.id() == clients()
                : before.active()
                        && next.number() == before.number()
                        && (next.key().equals(before.key()) || (isFree && next.active()))
                        && (next.active() || !next.isAdministrator());
        return fits
                && isApproved(approved.approvals())
                && approved.isSigned(clusterId, scheme)
                && timeMillis <= approved.change().validUntilMillis();
    }

    private long clients() {
        return after(last).values().stream()
                .filter(one -> !one.isAdministrator())
                .count();
    }

    private void make(Registration next) {
        number++;
        TreeMap<Integer, Registration> changed = new TreeMap<>(after(last));
        changed.put(
                next.id(), new Registration(next.id(), next.key(), next.name(), next.rights(), next.active(), number));
        registered.put(last, changed);
    }

    /** Checks the keys that a correct replica in {@code era} accepts after it has executed {@code seq}. */
    void serves(int replica, long era, long seq, Map<Integer, PublicKey> keys) {
        Map<Integer, PublicKey> expected = new TreeMap<>();
        after(seq).values().stream().filter(Registration::active).forEach(one -> expected.put(one.id(), one.key()));
        borders.learners(era, seq).forEach(one -> expected.put(Learners.client(one.id()), one.publicKey()));
        borders.plan(era, seq)
                .ifPresent(plan -> plan.recovery()
                        .agents()
                        .forEach(agent -> expected.put(RecoveryAgents.client(agent.replica()), agent.key())));
        demand(
                keys.equals(expected),
                () -> "replica " + replica + " serves " + keys + " after " + seq + ", and the order gives " + expected);
    }

    private void demand(boolean holds, Supplier<String> otherwise) {
        if (!holds) {
            findings.report(Check.ACCESS, otherwise.get());
        }
    }
}
