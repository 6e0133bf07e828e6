package io.pbft.client.admin.internal.review;

import static io.pbft.client.admin.internal.review.AccessRisks.ALL_DATA;
import static io.pbft.client.admin.internal.review.Risk.Kind.ACCESS;
import static io.pbft.client.admin.internal.review.Risk.Kind.AVAILABILITY;
import static io.pbft.client.admin.internal.review.Risk.Kind.DATA;

import io.pbft.crypto.Digest;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.legacy.LayerChecks;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.membership.OutcomeConfirmation;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.protocol.service.rules.JarBehavior;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Reviews activations of versions and jars, and changes of the settings. */
final class ServiceRisks {
    private static final long SIZE_LIMIT_MIN = 1 << 20;
    private static final String NEW_CODE = "The new code can read, change and disclose" + ALL_DATA;
    private static final String NEW_JAR = "A jar runs with all privileges of every replica. Build it from source that"
            + " you have reviewed, and compare the output of sha256sum.";

    private final ClusterSnapshot snapshot;
    private final Findings findings;

    ServiceRisks(ClusterSnapshot snapshot, Findings findings) {
        this.snapshot = snapshot;
        this.findings = findings;
    }

    void review(Action.Service action) {
        switch (action) {
            case Action.ActivateService activate -> reviewActivation(activate);
            case Action.ChangeJar change
            when change.next().isRetired() ->
                findings.explain("All operations and reads of a retired service fail, for every organization.");
            case Action.ChangeJar change -> {
                explainJar(change);
                reviewConfirmation(change);
                reviewLevel(change);
                reviewLimits(change);
            }
            case Action.ChangeSettings change -> reviewSettings(change);
            case Action.CancelTimers _ -> {}
        }
    }

    void reviewCode(ScannedJar jar) {
        jar.risks().forEach(text -> findings.risk(DATA, text));
        jar.notes().forEach(findings::note);
    }

    /** A reviewer without the jar cannot rule out a unique index. The first version of a service has no rows to index. */
    void reviewUniqueIndexes(List<Action> actions, List<ScannedJar> jars) {
        List<Action.ChangeJar> changes = actions.stream()
                .flatMap(action -> action instanceof Action.ChangeJar change ? Stream.of(change) : Stream.empty())
                .filter(change -> !change.next().isRetired())
                .toList();
        if (changes.stream().anyMatch(change -> change.previousVersion() > 0)) {
            if (jars.stream().anyMatch(ScannedJar::hasUniqueIndex)) {
                findings.note(Review.UNIQUE_INDEX);
            } else if (jars.size() < changes.size()) {
                findings.explain(Review.UNIQUE_INDEX);
            }
        }
    }

    /** Reviews the services and features with which the snapshot's cluster starts. */
    void reviewGenesis() {
        ClusterConfig genesis = snapshot.cluster();
        if (genesis.era().predecessor().isEmpty() && !Feature.CONFIRMED_SERVICES.isInitialIn(genesis.clusterId())) {
            findings.risk(
                    ACCESS,
                    "The cluster ID is that of release 0.9.0 or earlier, which enables etcd and ZooKeeper, and the"
                            + " fingerprint does not cover that. Build the genesis with this release.");
        }
        if (!genesis.era().genesisJars().isEmpty()) {
            findings.explain(NEW_JAR);
        }
        if (!Feature.LAYER_CHECKS.isInitialIn(genesis.clusterId())) {
            findings.note("The cluster ID is that of release 0.4.0, so bundles and timers can call disabled services."
                    + " Build the genesis with this release, or activate " + LayerChecks.SERVICE + "="
                    + LayerChecks.CHECKED_VERSION + " later.");
        }
        if (Stream.of(Feature.values()).anyMatch(feature -> !feature.isActiveAt(snapshot.featureLevel()))) {
            findings.note("The cluster ID is that of an earlier release, so the newest features may be inactive."
                    + " Build the genesis with this release, or activate " + FeatureLevel.SERVICE + "="
                    + FeatureLevel.NEWEST + " later.");
        }
    }

    private void reviewActivation(Action.ActivateService activate) {
        findings.explain("An activation cannot be undone. A replica that lacks the version halts.");
        findings.explain(NEW_CODE);
        if (activate.equals(OutcomeConfirmation.ACTIVATION)) {
            findings.explain("Replicas will confirm the outcome of every batch, which adds latency.");
        } else if (activate.service().equals(FeatureLevel.SERVICE)) {
            reviewFeatures(activate.fromVersion(), activate.toVersion());
        } else {
            findings.explain(
                    "Unless the service is built in, this proposal does not name its code. A pinned jar would.");
        }
    }

    private void reviewFeatures(int from, int to) {
        if (!Feature.WORK_LIMITS.isActiveAt(from) && Feature.WORK_LIMITS.isActiveAt(to)) {
            findings.note(
                    "A pinned jar that is already active has no work limits until you activate its next version.");
        }
        if (to > FeatureLevel.NEWEST) {
            findings.risk(
                    AVAILABILITY,
                    "This release supports feature levels only up to " + FeatureLevel.NEWEST
                            + ". Do not approve unless the replicas run a release with level " + to
                            + ", because the cluster would otherwise halt until such a release exists.");
        }
        long embeddingHosts = snapshot.replicas().orElse(ReplicaReports.NONE).byId().values().stream()
                .filter(report -> report.serviceReport().hasEmbedded())
                .count();
        List<Integer> restricted = snapshot.clients().orElse(List.of()).stream()
                .filter(client ->
                        client.active() && !List.of(Rights.ALL, Rights.OBSERVER).contains(client.rights()))
                .map(ClusterSnapshot.Client::id)
                .toList();
        if (embeddingHosts < snapshot.cluster().quorum().weak() || restricted.isEmpty()) {
            return;
        }
        if (!Feature.GUARDED_SERVICES.isActiveAt(from) && Feature.GUARDED_SERVICES.isActiveAt(to)) {
            findings.risk(
                    DATA,
                    "Feature level 7 enforces --read-only and --prefix in embedded services and unpinned jars, so"
                            + " operations of the restricted clients " + restricted
                            + " may start to fail. If a service interprets the permissions itself, first let it"
                            + " override StateMachine.checksPermissions on all replicas.");
        }
        if (!Feature.CHECKED_RANGES.isActiveAt(from) && Feature.CHECKED_RANGES.isActiveAt(to)) {
            findings.risk(
                    DATA,
                    "Feature level 8 denies an index range outside a client's prefixes, and timers to a client that is"
                            + " limited to operations. In embedded services and unpinned jars, operations of the"
                            + " restricted clients " + restricted + " may therefore start to fail. First check each"
                            + " call of rowsBy that they reach.");
        }
    }

    private void explainJar(Action.ChangeJar change) {
        findings.explain(NEW_JAR);
        findings.explain(NEW_CODE);
        if (change.limits().orElse(WorkLimits.DEFAULT).steps() > WorkLimits.DEFAULT.steps()) {
            findings.explain(
                    "The step limit exceeds the default, so a faulty operation can pause the cluster for longer.");
        }
        if (change.minSteps() > 0) {
            findings.explain("A batch will run only about " + JarRules.MIN_STEPS_MAX / change.minSteps()
                    + " calls of this service, which limits its throughput.");
        }
        if (!change.confirmsOutcomes()) {
            findings.explain("Replicas will reply before a quorum has confirmed this version's outcomes."
                    + " If the jar is not deterministic, acknowledged writes can be contradicted or lost.");
        }
        if (change.previousVersion() > 0) {
            findings.explain(Review.UNTRIED);
        }
        findings.explain("An activation cannot be undone. Give your replica the jar before you approve,"
                + " or it will halt until it has it.");
    }

    private Optional<JarRules> replacedRules(Action.ChangeJar change) {
        return snapshot.service(change.next().service()).flatMap(ClusterSnapshot.Service::rules);
    }

    private void reviewConfirmation(Action.ChangeJar change) {
        boolean wasOptedOut = replacedRules(change).filter(JarRules::isOptedOut).isPresent();
        if (!wasOptedOut && !change.confirmsOutcomes()) {
            findings.risk(
                    DATA,
                    "The activation turns the confirmation of outcomes off, so a jar that is not"
                            + " deterministic can lose acknowledged writes.");
        }
        if (wasOptedOut
                && change.confirmsOutcomes()
                && !Feature.CONFIRMED_SERVICES.isActiveAt(snapshot.featureLevel())) {
            findings.risk(
                    AVAILABILITY,
                    "The activation turns the confirmation of outcomes back on, which delays every reply."
                            + " To keep it off, pass --no-confirm-outcomes.");
        }
    }

    private void reviewLevel(Action.ChangeJar change) {
        int level = snapshot.featureLevel();
        if (snapshot.services().isPresent() && !Feature.WORK_LIMITS.isActiveAt(level)) {
            findings.risk(
                    AVAILABILITY,
                    "The cluster is below feature level 4, so this version gets no work limits, and"
                            + " replicas ignore its Multi-Release attribute and any @Nullable that it does not bundle."
                            + " See 'pbft upgrade activate'.");
        }
        int replacedLevel = replacedRules(change).map(JarRules::level).orElse(0);
        if (snapshot.service(change.next().service()).isPresent()
                && !JarBehavior.FIXED_ENVIRONMENT.appliesAt(replacedLevel)
                && JarBehavior.FIXED_ENVIRONMENT.appliesAt(level)) {
            findings.risk(
                    DATA,
                    "This is the service's first version at feature level 6, so it switches to the"
                            + " root locale, UTC, UTF-8, StrictMath and insertion order in hash tables. Its indexes are"
                            + " unavailable until they are rebuilt, and a row whose key changes becomes unreadable."
                            + " Run 'pbft service try' on a new backup.");
        }
    }

    private void reviewLimits(Action.ChangeJar change) {
        int knownVersion = snapshot.service(change.next().service())
                .map(ClusterSnapshot.Service::version)
                .orElse(0);
        if (!change.replaced().equals(Digest.ZERO) && knownVersion < change.previousVersion()) {
            findings.risk(
                    AVAILABILITY,
                    "The activation may lower the work limits of version " + change.previousVersion()
                            + ", which are unknown here. Run 'pbft config' first.");
            return;
        }
        replacedRules(change).ifPresent(before -> {
            WorkLimits after = change.limits().orElse(WorkLimits.DEFAULT);
            // A minimum price bounds the delay of a batch only together with a step limit below the default.
            boolean accompaniesPrice =
                    change.minSteps() > before.minSteps() && before.limits().steps() == WorkLimits.DEFAULT.steps();
            compare("--max-steps", before.limits().steps(), after.steps(), accompaniesPrice);
            compare("--max-depth", before.limits().depth(), after.depth(), false);
            if (change.minSteps() == 0 && before.minSteps() > 0) {
                findings.risk(
                        AVAILABILITY,
                        "The activation removes the minimum price of a call, so one client can delay all others for"
                                + " longer. To keep the price, omit --min-steps.");
            }
        });
    }

    private void compare(String option, long before, long after, boolean mayFall) {
        if (after != before) {
            findings.riskIf(
                    after < before && !mayFall,
                    AVAILABILITY,
                    "The activation changes a work limit from " + before + " to " + after + ", so "
                            + (after < before
                                    ? "operations that succeed now may fail"
                                    : "faulty operations can run longer")
                            + ". To keep the limit, omit " + option + ".");
        }
    }

    private void reviewSettings(Action.ChangeSettings change) {
        long limit = change.limitBytes();
        // Replicas measure the state only under a limit, so 0 stands for an unknown size.
        long used = snapshot.settings().map(ClusterSettings::stateBytes).orElse(0L);
        if (limit > 0 && (limit <= used || limit < SIZE_LIMIT_MIN)) {
            findings.riskIf(
                    limit
                            != snapshot.settings()
                                    .map(ClusterSettings::limitBytes)
                                    .orElse(0L),
                    AVAILABILITY,
                    "With a limit of " + limit + " bytes, writes that add data will "
                            + (limit > used ? "soon fail" : "fail, because " + used + " bytes are already in use")
                            + ". Check the unit, as in 20GiB.");
        }
        Optional<ClusterSettings> before = snapshot.settings().filter(known -> known.revision() == change.revision());
        boolean mayBeDisabled = before.map(known -> known.disabled().contains(BuiltInService.GUEST))
                .orElse(true);
        if (mayBeDisabled && !change.disabled().contains(BuiltInService.GUEST)) {
            findings.explain("The guest service will be enabled" + (before.isPresent() ? "" : ", if it is not already")
                    + ". Client 0 may create guests, and remove those of any client.");
        }
    }
}
