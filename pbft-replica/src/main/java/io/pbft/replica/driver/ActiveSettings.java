package io.pbft.replica.driver;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.Predecessor;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.GrantedClients;
import io.pbft.protocol.legacy.LayerChecks;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.membership.OutcomeConfirmation;
import io.pbft.protocol.membership.QuotaChange;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.membership.ServiceCondition;
import io.pbft.protocol.membership.SettingsChange;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.Releases;
import io.pbft.replica.core.execution.Execution;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.replicated.StoredSettings;
import io.pbft.replica.core.replicated.SystemEntry;
import io.pbft.replica.host.limits.ClusterRules;
import io.pbft.replica.host.limits.ServiceCallTracker;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The cluster's settings, the state's size and the quotas, as of the last executed operation. Checkpoints store them as system
 * entries, so a replica that restarts or fetches a state continues with the same values as its peers.
 *
 * <p>The size is tracked only while there is a limit, because tracking costs a lookup for each write. When a limit is
 * first set, each batch measures a bounded part of the existing state. Until that ends, the size is too low.
 *
 * <p>Only {@link #get}, {@link #jars}, {@link #rules}, {@link #featureLevel}, {@link #refusesEmbedded} and {@link
 * #quotas} are thread-safe.
 */
final class ActiveSettings {
    /**
     * The entries and bytes after which one batch stops measuring the state. The progress of the measurement is
     * replicated, so changing these limits would make replicas of different releases diverge.
     */
    private static final int MEASURED_ENTRIES_PER_BATCH = 1_024;

    private static final int MEASURED_BYTES_PER_BATCH = 4 << 20;

    /** The entries per scan. It is small, because a scan loads the values. */
    private static final int ENTRIES_PER_SCAN = 16;

    /**
     * Every restored cluster and successor {@linkplain Predecessor#firstUnusedSeq starts above} this sequence number.
     * If a different cluster ever reaches it, the higher counters of its built-in services are harmless.
     */
    private static final long RESTORED_SEQ_MIN = 1L << 36;

    private final StateStore store;
    private final StoredSettings initialSettings;
    private final Digest clusterId;
    private final QuotaTable quotas = new QuotaTable();
    private volatile StoredSettings storedSettings;

    /**
     * Whether the state has an entry for the settings. The first change of a setting or quota creates it, and so does the
     * activation of the layer checks. A pinned jar or a feature level causes the entry to be written regardless of this flag.
     */
    private boolean isStored;

    /** The value of {@link SystemEntry#NEXT_TIMER}. */
    private OptionalLong nextTimerMillis;

    /**
     * Whether the founders have excluded embedded services, and the driver {@linkplain #enforceDeclaration enforces}
     * that.
     */
    private boolean excludesEmbedded;

    /** The feature level before the current batch. */
    private int levelBeforeBatch;

    ActiveSettings(StateStore store, Digest clusterId) {
        this(store, clusterId, List.of());
    }

    ActiveSettings(StateStore store, Digest clusterId, List<JarVersion> genesisJars) {
        this(store, clusterId, genesisJars, FeatureLevel.initial(clusterId));
    }

    ActiveSettings(StateStore store, Digest clusterId, List<JarVersion> genesisJars, int initialLevel) {
        this.store = store;
        this.clusterId = clusterId;
        StoredSettings initial = StoredSettings.initial(clusterId, genesisJars).withLevelAtLeast(initialLevel);
        if (Feature.WORK_LIMITS.isActiveAt(initialLevel)) {
            for (JarVersion jar : genesisJars) {
                initial = initial.withRules(jar.service(), JarRules.atLevel(initialLevel, WorkLimits.DEFAULT));
            }
        }
        this.initialSettings = initial;
        this.storedSettings =
                store.systemEntry(StoredSettings.KEY).map(this::decode).orElse(initialSettings);
        this.isStored = store.systemEntry(StoredSettings.KEY).isPresent();
        if (isStored) {
            quotas.load(store.systemEntries());
        }
        this.nextTimerMillis = store.systemEntry(SystemEntry.NEXT_TIMER.key()).stream()
                .mapToLong(value -> value.getLong(0))
                .findFirst();
    }

    /**
     * Decodes the stored settings, and raises their feature level to at least the level that this cluster started with.
     * A restored cluster or a successor copies the entry from the old cluster's backup. The release that created the
     * new cluster may have started it at a higher level than that entry names.
     */
    private StoredSettings decode(Bytes value) {
        return StoredSettings.decode(value).withLevelAtLeast(initialSettings.featureLevel());
    }

    /** Resets the settings after the store has installed a checkpoint. */
    void reload(List<StateView.Entry> system) {
        storedSettings = system.stream()
                .filter(entry -> entry.key().equals(StoredSettings.KEY))
                .map(entry -> decode(entry.value()))
                .findFirst()
                .orElse(initialSettings);
        isStored = system.stream().anyMatch(entry -> entry.key().equals(StoredSettings.KEY));
        quotas.load(system);
        nextTimerMillis = Execution.nextTimerMillis(system);
    }

    /** Returns the earliest deadline of a timer that can fire, or empty until the timers have been activated. */
    OptionalLong nextTimerMillis() {
        return nextTimerMillis;
    }

    void setNextTimerMillis(long millis) {
        nextTimerMillis = OptionalLong.of(millis);
    }

    /** Returns whether the timers of a service wait, because its code cannot run. */
    boolean isPaused(String service) {
        return JarVersion.find(jars(), service).filter(JarVersion::isRetired).isPresent();
    }

    /** Returns the pinned jar of each service that has or had one. */
    List<JarVersion> jars() {
        return storedSettings.jars();
    }

    void setJars(List<JarVersion> jars) {
        storedSettings = storedSettings.withJars(jars);
    }

    /** Returns the rules of each service whose jar has work limits. */
    Map<String, JarRules> rules() {
        return storedSettings.rules();
    }

    void setRules(String service, JarRules rules) {
        storedSettings = storedSettings.withRules(service, rules);
    }

    /** Returns whether the cluster or an active jar requires the confirmation of outcomes. */
    boolean confirmsOutcomes() {
        return storedSettings.confirmsOutcomes();
    }

    StoredSettings stored() {
        return storedSettings;
    }

    /**
     * Returns the settings, the next timer deadline and the changed quotas after the last batch, as system entries.
     * They are part of the batch's outcome, because a replica that applies the outcome instead of executing the batch
     * cannot compute them.
     */
    SortedMap<Bytes, Optional<Bytes>> outcomeEntries() {
        SortedMap<Bytes, Optional<Bytes>> entries = withOwnEntries(Map.of());
        quotas.addOutcome(entries);
        return entries;
    }

    /** Adopts the values that {@link #outcomeEntries} recorded when the batch was executed. */
    void applyOutcomeEntries(Map<Bytes, Optional<Bytes>> entries) {
        entries.forEach((key, value) -> {
            if (SystemEntry.SETTINGS.matches(key)) {
                storedSettings = decode(value.orElseThrow());
            } else if (SystemEntry.NEXT_TIMER.matches(key)) {
                setNextTimerMillis(value.orElseThrow().getLong(0));
            } else {
                quotas.apply(key, value);
            }
        });
    }

    /**
     * Returns the {@link JarRules} to store if this change is activated at the current feature level, or empty if the
     * jar gets none.
     */
    Optional<JarRules> rulesFor(Action.ChangeJar change) {
        if (!change.confirmsOutcomes() && isActive(Feature.CONFIRMED_SERVICES)) {
            // This message becomes a replicated result, so it must not change.
            throw new IllegalStateException(
                    "from feature level 7 on, every jar confirms its outcomes. Omit --no-confirm-outcomes");
        }
        if (change.minSteps() > 0) {
            if (!isActive(Feature.MINIMUM_PRICE)) {
                // This message becomes a replicated result, so it must not change.
                throw new IllegalStateException("--min-steps needs feature level 6. Activate pbft-features=6 first");
            }
            return change.limits()
                    .map(limits -> new JarRules(limits, featureLevel(), change.confirmsOutcomes(), change.minSteps()));
        }
        if (!change.confirmsOutcomes()) {
            if (!isActive(Feature.JAR_LEVELS)) {
                // This message becomes a replicated result, so it must not change.
                throw new IllegalStateException("--no-confirm-outcomes needs feature level 5. Omit the option");
            }
            return change.limits().map(limits -> new JarRules(limits, featureLevel(), false));
        }
        if (isActive(Feature.JAR_LEVELS) && change.next().isRetired()) {
            return Optional.ofNullable(rules().get(change.next().service()));
        }
        if (isActive(Feature.WORK_LIMITS)) {
            return Optional.of(JarRules.atLevel(featureLevel(), change.limits().orElse(WorkLimits.DEFAULT)));
        }
        if (change.limits().isPresent()) {
            // This message becomes a replicated result, so it must not change.
            throw new IllegalStateException(
                    "work limits and the API of release 0.6.0 need feature level 4. Activate pbft-features=4 first");
        }
        return Optional.empty();
    }

    /** Retires the pinned jar of a service, if it has one. The activation of the next version ends the suspension. */
    void suspend(String service) {
        List<JarVersion> before = jars();
        setJars(jars().stream()
                .map(jar -> jar.service().equals(service) ? JarVersion.retired(service, jar.version()) : jar)
                .toList());
        if (isActive(Feature.JAR_LEVELS)) {
            storedSettings = storedSettings.withSuspended(jars().stream()
                    .filter(jar ->
                            !before.contains(jar) || storedSettings.suspended().contains(jar))
                    .toList());
        }
    }

    QuotaTable quotas() {
        return quotas;
    }

    ClusterSettings get() {
        return storedSettings.settings();
    }

    /** Adds the settings to the system changes of a checkpoint, unless the state needs no such entry. */
    Map<Bytes, Optional<Bytes>> addToSystemChanges(Map<Bytes, Optional<Bytes>> systemChanges) {
        systemChanges.keySet().forEach(this::requireWritable);
        if (!isStored && jars().isEmpty() && !storedSettings.hasFeatureLevel()) {
            return systemChanges;
        }
        Map<Bytes, Optional<Bytes>> all = withOwnEntries(systemChanges);
        quotas.drainChanges(all);
        return all;
    }

    private SortedMap<Bytes, Optional<Bytes>> withOwnEntries(Map<Bytes, Optional<Bytes>> others) {
        SortedMap<Bytes, Optional<Bytes>> all = new TreeMap<>(others);
        all.put(StoredSettings.KEY, Optional.of(storedSettings.encode()));
        nextTimerMillis.ifPresent(
                millis -> all.put(SystemEntry.NEXT_TIMER.key(), Optional.of(ClientTable.encodeLongs(millis))));
        return all;
    }

    /** Detects a programming error before it creates a state that this release would reject, or an earlier one would misread. */
    private void requireWritable(Bytes key) {
        SystemEntry kind = SystemEntry.find(key).orElse(null);
        if (kind == null || kind.release().generation() > featureLevel()) {
            throw new IllegalStateException(
                    "SystemEntry does not declare the key " + key.toHex() + " for feature level " + featureLevel());
        }
    }

    /** Applies a change that enough administrators have signed. */
    AdminResult.ChangeResult applyChange(SettingsChange change) {
        ClusterSettings old = get();
        if (change.revision() != old.revision()) {
            return new AdminResult.ChangeResult(AdminResult.Verdict.OUTDATED, old.revision());
        }
        StoredSettings next = storedSettings.withSettings(new ClusterSettings(
                old.revision() + 1, change.limitBytes(), old.stateBytes(), old.measuring(), change.disabled()));
        storedSettings = old.limitBytes() > 0 && change.limitBytes() > 0 ? next : next.withoutSize();
        isStored = true;
        return new AdminResult.ChangeResult(AdminResult.Verdict.DONE, get().revision());
    }

    /**
     * Applies an approved change of a quota. A change that administrators signed names the revision of the settings
     * that it applies to. It increments that revision, so that the same change cannot be applied twice. A quota from a
     * proposal leaves the revision unchanged, because other proposals that name this revision would otherwise become
     * invalid.
     */
    AdminResult.ChangeResult applyChange(QuotaChange change, boolean isFromProposal) {
        ClusterSettings old = get();
        if (!isFromProposal && change.revision() != old.revision()) {
            return new AdminResult.ChangeResult(AdminResult.Verdict.OUTDATED, old.revision());
        }
        quotas.setLimit(change.client(), change.limitBytes());
        isStored = true;
        return isFromProposal
                ? new AdminResult.ChangeResult(AdminResult.Verdict.DONE, old.revision())
                : applyChange(new SettingsChange(old.revision(), old.limitBytes(), old.disabled(), 0));
    }

    /** Must be called once at the start of each batch. */
    void onBatchStarted() {
        levelBeforeBatch = featureLevel();
        measureNextChunk();
    }

    /** Measures the next part of the state, if any is left. */
    private void measureNextChunk() {
        if (!get().measuring()) {
            return;
        }
        long bytes = 0;
        Bytes next = storedSettings.nextUnmeasuredKey();
        for (int entries = 0;
                entries < MEASURED_ENTRIES_PER_BATCH && bytes < MEASURED_BYTES_PER_BATCH;
                entries += ENTRIES_PER_SCAN) {
            // The additional entry supplies the next cursor.
            List<StateView.Entry> chunk = store.state().scan(Bytes.EMPTY, next, ENTRIES_PER_SCAN + 1);
            for (StateView.Entry entry : chunk.subList(0, Math.min(ENTRIES_PER_SCAN, chunk.size()))) {
                bytes += SizeLimit.sizeOf(entry.key(), entry.value());
            }
            if (chunk.size() <= ENTRIES_PER_SCAN) {
                storedSettings = storedSettings.withSize(get().stateBytes() + bytes, false, Bytes.EMPTY);
                return;
            }
            next = chunk.get(ENTRIES_PER_SCAN).key();
        }
        storedSettings = storedSettings.withSize(get().stateBytes() + bytes, true, next);
    }

    /** Returns a meter for a client's next operation, or null if there is neither a limit nor any quota. */
    @Nullable
    GrowthMeter newGrowthMeter(int client, GrantedClients granted) {
        return get().limitBytes() == 0 && quotas.isEmpty()
                ? null
                : new GrowthMeter(storedSettings, quotas, granted, client, isActive(Feature.JAR_LEVELS));
    }

    /** Adds the growth of an operation whose writes are kept. */
    void applyGrowth(GrowthMeter meter) {
        storedSettings = meter.commit(storedSettings);
    }

    /**
     * Returns the disabled services that layers must reject. {@link #requireEnabled} sees only the outermost operation,
     * so a bundle or a timer could still reach a disabled service inside it. The set is empty until the
     * {@link LayerChecks} are active, because earlier releases run such calls, and all replicas must produce the same
     * result.
     */
    Set<BuiltInService> disabledBehindLayers() {
        return isActive(Feature.LAYER_CHECKS) ? get().disabled() : Set.of();
    }

    /** Returns the rules for a call at this sequence number. */
    ClusterRules clusterRules(long seq) {
        return new ClusterRules(
                isActive(Feature.GUARDED_SERVICES),
                isActive(Feature.CHECKED_RANGES),
                isActive(Feature.NO_TIMERS_FOR_LIMITED_CLIENTS),
                seq >= RESTORED_SEQ_MIN && Feature.FIRST_USE_AFTER_RESTORE.isInitialIn(clusterId),
                refusesEmbedded());
    }

    /**
     * Applies the founders' declaration of services. Simulations and trials omit that, because they embed any service.
     */
    void enforceDeclaration() {
        excludesEmbedded = !ClusterIds.initialServices(clusterId).embedded();
    }

    /** See {@link ClusterRules#refusesEmbedded}. */
    boolean refusesEmbedded() {
        return excludesEmbedded && !storedSettings.confirmsAll();
    }

    int featureLevel() {
        return storedSettings.featureLevel();
    }

    /** Returns whether the layer checks, or a feature of a release after 0.5.0, apply to the next operation. */
    boolean isActive(Feature feature) {
        if (feature == Feature.LAYER_CHECKS) {
            return feature.isInitialIn(clusterId) || storedSettings.layerChecksActivated();
        }
        return feature.isActiveAt(featureLevel());
    }

    /**
     * Handles a request to raise or read the {@link FeatureLevel}. Returns false if the caller must treat it as a
     * request for an unknown service instead.
     *
     * <p>Until the level is first raised, some replicas may run release 0.5.0, which has no feature levels and fails
     * these requests. The error is a replicated result, so this release must fail them in the same way, except for the
     * approved request that raises the level. Even a query of the level must fail. It needs no approval, so a single
     * administrator could otherwise make the replicas diverge.
     */
    boolean applyLevelChange(ServiceChange change) {
        if (change.fromVersion() == featureLevel() && change.toVersion() > featureLevel()) {
            if (change.toVersion() > FeatureLevel.NEWEST) {
                // This release does not know the requested level, so the replica must halt, which an Error does. An
                // ordinary exception would become the operation's result. This replica would then record a failure
                // while upgraded replicas activate the level, and their states would diverge.
                throw new Releases.MissingReleaseError(FeatureLevel.describeUnsupported(change.toVersion()));
            }
            storedSettings = storedSettings.withLevelAtLeast(change.toVersion());
        } else if (storedSettings.hasFeatureLevel() && !change.isVersionQuery()) {
            // This message becomes a replicated result, so it must not change.
            throw new IllegalStateException("cannot change the feature level from " + change.fromVersion() + " to "
                    + change.toVersion() + ", because level " + featureLevel() + " is active");
        }
        return storedSettings.hasFeatureLevel();
    }

    /**
     * Handles a request to activate the {@link LayerChecks} or to read their version. Returns false if the caller must
     * treat it as a request for an unknown service instead. Before the activation, some replicas may run release 0.4.0,
     * so every other request must fail as it does there, for the reason given at {@link #applyLevelChange}.
     */
    boolean applyLayerChange(ServiceChange change) {
        if (isActive(Feature.LAYER_CHECKS)) {
            if (!change.isVersionQuery()) {
                throw new IllegalStateException("the latest version of " + LayerChecks.SERVICE + " is already active");
            }
            return true;
        }
        if (change.fromVersion() == LayerChecks.UNCHECKED_VERSION
                && change.toVersion() == LayerChecks.CHECKED_VERSION) {
            storedSettings = storedSettings.withLayerChecks();
            isStored = true;
        }
        return isActive(Feature.LAYER_CHECKS);
    }

    /** Turns on the {@link OutcomeConfirmation} or reads it, and returns its version. The messages are replicated results. */
    int applyConfirmationChange(ServiceChange change) {
        if (!change.isVersionQuery()) {
            if (storedSettings.confirmsAll() || !OutcomeConfirmation.isActivation(change)) {
                throw new IllegalStateException("the only change of " + OutcomeConfirmation.SERVICE
                        + " is from version 1 to 2, and version " + confirmationVersion() + " is active");
            }
            if (!Feature.CONFIRMED_SERVICES.isActiveAt(levelBeforeBatch)) {
                // The replicas have neither waited for a checkpoint before this batch nor chained it
                // (rule: checkpoint before a jar change).
                throw new IllegalStateException("feature level 7 was activated in the same batch. Repeat this change");
            }
            storedSettings = storedSettings.confirmingAll();
        }
        return confirmationVersion();
    }

    private int confirmationVersion() {
        return storedSettings.confirmsAll() ? OutcomeConfirmation.ALL_BATCHES : OutcomeConfirmation.JARS_ONLY;
    }

    /** Fails an operation or query for a disabled or suspended service, before any of that service's code runs. */
    void requireEnabled(Bytes payload) {
        for (JarVersion jar : storedSettings.suspended()) {
            if (ServiceCallTracker.servicesOf(payload).contains(jar.service())) {
                // This message becomes a replicated result, so it must not change.
                throw new Rejection(
                        ServiceCondition.SUSPENDED_CODE,
                        "the service " + jar.service() + " is unavailable until its next version is activated,"
                                + " because a repair has suspended it");
            }
        }
        for (BuiltInService service : get().disabled()) {
            if (payload.startsWith(service.prefix())) {
                throw service.disabledException();
            }
        }
    }
}
