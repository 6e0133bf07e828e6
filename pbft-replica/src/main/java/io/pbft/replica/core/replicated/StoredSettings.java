package io.pbft.replica.core.replicated;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.InitialServices;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.membership.OutcomeConfirmation;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The system entry with the cluster's settings. It exists only once the cluster has changed them, or has a pinned jar
 * or a feature level.
 *
 * <p>Later releases have appended fields to this entry, and the encoding omits trailing fields that have their default
 * values. Until a feature is used, old and new releases therefore write the same bytes and agree on checkpoint digests.
 * Afterwards, an old release finds additional bytes and halts, instead of running a state whose rules it does not know.
 * An entry with a new prefix would not have this effect, because releases up to 0.5.0 skip unknown entries.
 *
 * @param nextUnmeasuredKey while the state is being measured, the first key that the size does not include yet
 * @param layerChecksActivated whether administrators have activated {@link Feature#LAYER_CHECKS}, which keeps bundles
 *     and timers from reaching a disabled service. Release 0.4.0 halts once this is true
 * @param jars the pinned jar of each service that has or had one, in the order of the names
 * @param featureLevel the cluster's {@link FeatureLevel}. Release 0.5.0 cannot run or restore a state above the base
 *     level
 * @param rules the rules of each service whose jar was activated with {@link Feature#WORK_LIMITS}
 * @param suspended the retired elements of {@code jars} that a repair has suspended at feature level 5 or later
 * @param confirmsAll whether the cluster has the {@link OutcomeConfirmation}
 */
public record StoredSettings(
        ClusterSettings settings,
        Bytes nextUnmeasuredKey,
        boolean layerChecksActivated,
        List<JarVersion> jars,
        int featureLevel,
        Map<String, JarRules> rules,
        List<JarVersion> suspended,
        boolean confirmsAll) {
    public static final Bytes KEY = SystemEntry.SETTINGS.key();

    public StoredSettings {
        jars = List.copyOf(jars);
        suspended = suspended.stream().filter(jars::contains).toList();
        rules = Collections.unmodifiableMap(new TreeMap<>(rules));
    }

    /** Returns the settings of a cluster whose state has no such entry. */
    public static StoredSettings initial(Digest clusterId, List<JarVersion> jars) {
        InitialServices services = ClusterIds.initialServices(clusterId);
        return new StoredSettings(
                ClusterSettings.initial(services.disabled()),
                Bytes.EMPTY,
                false,
                jars,
                FeatureLevel.BASE,
                Collections.emptyMap(),
                List.of(),
                services.embedded() && Feature.CONFIRMED_SERVICES.isInitialIn(clusterId));
    }

    /** Returns the pinned jars in a checkpoint's entry for {@link #KEY}. */
    public static List<JarVersion> jarsIn(Optional<Bytes> entry) {
        return entry.map(value -> decode(value).jars).orElse(List.of());
    }

    /** Returns the feature level that the system entries of a checkpoint record. */
    public static int featureLevelIn(List<StateView.Entry> system) {
        return system.stream()
                .filter(entry -> entry.key().equals(KEY))
                .mapToInt(entry -> decode(entry.value()).featureLevel)
                .findFirst()
                .orElse(FeatureLevel.BASE);
    }

    /** Decodes a verified entry. If that fails, the entry is not corrupt, so a later release has written it. */
    public static StoredSettings decode(Bytes value) {
        WireReader in = new WireReader(value);
        try {
            StoredSettings stored = new StoredSettings(
                    ClusterSettings.read(in),
                    in.bytes("cursor", Limits.KEY_BYTES_MAX),
                    in.remaining() > 0 && in.bool("layerChecks"),
                    in.remaining() > 0 ? JarVersion.readAll(in) : List.of(),
                    in.remaining() > 0 ? in.u32("featureLevel", Integer.MAX_VALUE) : FeatureLevel.BASE,
                    Collections.emptyMap(),
                    List.of(),
                    false);
            FeatureLevel.requireSupported(stored.featureLevel);
            for (JarVersion jar : in.remaining() > 0 ? stored.jars : List.<JarVersion>of()) {
                Optional<JarRules> own = JarRules.read(in);
                stored = own.isPresent() ? stored.withRules(jar.service(), own.get()) : stored;
            }
            stored = stored.withSuspended(in.remaining() > 0 ? JarVersion.readAll(in) : List.of());
            stored = in.remaining() > 0 && in.bool("confirmsAll") ? stored.confirmingAll() : stored;
            in.requireEnd();
            return stored;
        } catch (MalformedMessage | IllegalArgumentException e) {
            throw FeatureLevel.newerReleaseNeeded("its settings have an unknown format (" + e.getMessage() + ")");
        }
    }

    public StoredSettings withSettings(ClusterSettings next) {
        return new StoredSettings(
                next, nextUnmeasuredKey, layerChecksActivated, jars, featureLevel, rules, suspended, confirmsAll);
    }

    public StoredSettings withJars(List<JarVersion> next) {
        return new StoredSettings(
                settings, nextUnmeasuredKey, layerChecksActivated, next, featureLevel, rules, suspended, confirmsAll);
    }

    public StoredSettings withSuspended(List<JarVersion> next) {
        return new StoredSettings(
                settings, nextUnmeasuredKey, layerChecksActivated, jars, featureLevel, rules, next, confirmsAll);
    }

    public StoredSettings withRules(String service, JarRules chosen) {
        Map<String, JarRules> next = new TreeMap<>(rules);
        next.put(service, chosen);
        return new StoredSettings(
                settings, nextUnmeasuredKey, layerChecksActivated, jars, featureLevel, next, suspended, confirmsAll);
    }

    /** Returns whether a quorum confirms the outcomes of a service. A retirement or suspension does not change that. */
    public boolean confirmsOutcomes(String service) {
        JarRules own = rules.get(service);
        return own != null && own.confirmsOutcomes();
    }

    /** Returns whether the cluster's setting (rule: the setting chains every batch) or an active jar requires confirmation. */
    public boolean confirmsOutcomes() {
        return confirmsAll || jars.stream().anyMatch(jar -> !jar.isRetired() && confirmsOutcomes(jar.service()));
    }

    /**
     * Returns whether a change of a jar must wait until the state before it is a stable checkpoint (rule: checkpoint
     * before a jar change).
     *
     * <p>If jars are active and none of them confirms outcomes, replicas compare their states only at checkpoints. A
     * non-deterministic jar may thus have made the states differ since the last one. The new jar would then start from
     * different states, and its confirmed outcomes would guarantee nothing. A stable checkpoint proves that a quorum
     * starts from the same state. From level 7 on, this also applies without jars, because an embedded service may be running.
     */
    public boolean needsCheckpointBeforeJarChange() {
        return !confirmsOutcomes()
                && (Feature.CONFIRMED_SERVICES.isActiveAt(featureLevel)
                        || (Feature.JAR_CHANGE_CHECKPOINTS.isActiveAt(featureLevel)
                                && !jars.stream().allMatch(JarVersion::isRetired)));
    }

    /**
     * Returns whether an approved change may start a chain of outcomes. Its batch is then chained, and waits for any checkpoint
     * that {@link #needsCheckpointBeforeJarChange} requires. From level 7 on, a change that is certain to fail does neither, so
     * an administrator cannot delay the cluster by resubmitting it (rule: no checkpoint for an outdated change).
     */
    public boolean mayStartChain(Action action) {
        if (action instanceof Action.ChangeJar change) {
            return !Feature.EXACT_VERDICTS.isActiveAt(featureLevel)
                    || (change.confirmsOutcomes() && !isOutdated(change));
        }
        return action.equals(OutcomeConfirmation.ACTIVATION) && Feature.CONFIRMED_SERVICES.isActiveAt(featureLevel);
    }

    private boolean isOutdated(Action.ChangeJar change) {
        return JarVersion.find(jars, change.next().service())
                .map(now -> now.version() != change.previousVersion()
                        || !now.digest().equals(change.replaced())
                        || now.equals(change.next()))
                .orElse(!change.replaced().equals(Digest.ZERO));
    }

    /** Returns these settings with the {@link OutcomeConfirmation}, and at least the level that it needs. */
    public StoredSettings confirmingAll() {
        return new StoredSettings(
                        settings, nextUnmeasuredKey, layerChecksActivated, jars, featureLevel, rules, suspended, true)
                .withLevelAtLeast(Feature.CONFIRMED_SERVICES.level());
    }

    /**
     * Returns the settings with which a restored cluster or a successor continues. It confirms all outcomes unless the old
     * cluster's founders have excluded embedded services. A successor of an earlier generation must keep its initial state.
     */
    public StoredSettings inherit(Digest oldId, Digest newId) {
        boolean startsConfirming = Feature.CONFIRMED_SERVICES.isInitialIn(newId)
                && ClusterIds.initialServices(oldId).embedded();
        return (startsConfirming ? confirmingAll() : this).withoutSize();
    }

    public StoredSettings withLayerChecks() {
        return new StoredSettings(settings, nextUnmeasuredKey, true, jars, featureLevel, rules, suspended, confirmsAll);
    }

    public StoredSettings withLevelAtLeast(int level) {
        return new StoredSettings(
                settings,
                nextUnmeasuredKey,
                layerChecksActivated,
                jars,
                Math.max(featureLevel, level),
                rules,
                suspended,
                confirmsAll);
    }

    /** Returns whether the level differs from that of a state without one. */
    public boolean hasFeatureLevel() {
        return featureLevel > FeatureLevel.BASE;
    }

    /** Returns these settings without a size, which the replicas then measure again if there is a limit. */
    public StoredSettings withoutSize() {
        return withSize(0, settings.limitBytes() > 0, Bytes.EMPTY);
    }

    public StoredSettings withSize(long stateBytes, boolean measuring, Bytes nextKey) {
        return new StoredSettings(
                new ClusterSettings(
                        settings.revision(), settings.limitBytes(), stateBytes, measuring, settings.disabled()),
                nextKey,
                layerChecksActivated,
                jars,
                featureLevel,
                rules,
                suspended,
                confirmsAll);
    }

    /** Returns whether the size includes this key. */
    public boolean sizeIncludes(Bytes key) {
        return !settings.measuring() || key.compareTo(nextUnmeasuredKey) < 0;
    }

    public Bytes encode() {
        WireWriter out = new WireWriter();
        settings.put(out);
        out.bytes(nextUnmeasuredKey);
        if (layerChecksActivated || !jars.isEmpty() || hasFeatureLevel()) {
            out.bool(layerChecksActivated);
        }
        if (!jars.isEmpty() || hasFeatureLevel()) {
            JarVersion.putAll(out, jars);
        }
        if (hasFeatureLevel()) {
            out.u32(featureLevel);
        }
        boolean listsSuspended = !suspended.isEmpty() || confirmsAll;
        for (JarVersion jar : rules.isEmpty() && !listsSuspended ? List.<JarVersion>of() : jars) {
            Optional.ofNullable(rules.get(jar.service())).ifPresentOrElse(own -> own.put(out), () -> out.u8(0));
        }
        if (listsSuspended) {
            JarVersion.putAll(out, suspended);
        }
        if (confirmsAll) {
            out.bool(true);
        }
        return out.toBytes();
    }
}
