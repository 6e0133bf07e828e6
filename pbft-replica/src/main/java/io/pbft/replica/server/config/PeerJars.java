package io.pbft.replica.server.config;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MessageType;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares this replica's service jars with those in the greetings of its peers. The replica ignores a peer with
 * incompatible jars, as if that peer were offline. A replica that is alone with its jars therefore receives no PRE-PREPARE
 * to vote on and no operation to execute. A faulty peer that lies about its jars only silences itself.
 *
 * <p>On an empty state, the earliest version in a jar becomes the active one, so jars that start at different versions
 * also conflict until the replica has a checkpoint. The replica then drops only the messages that would make it execute,
 * so that it can still request a checkpoint and fetch it. Any peer can relay decisions, so a new replica drops them
 * from all peers unless more than f start at its versions and at most f conflict.
 *
 * <p>Greetings do not show which jars the cluster started with, so a replica with jars that has lost its state always
 * waits for a checkpoint. It needs one to rejoin anyway, and an idle primary creates one for it.
 *
 * <p>A checkpoint does not determine the version of a service that is still empty and was never activated. The replica
 * therefore executes nothing until more than f peers start that service at the same version. If more than f start it
 * earlier, the replica halts. If they start it later, they may have activated that version since, so the replica waits
 * for a newer checkpoint.
 *
 * <p>Pinned jars need no comparison, because the state names them. A service is also exempt if either side has a checkpoint in
 * which it has moved to a pinned jar, so that replicas can drop its old jar one at a time.
 *
 * <p>Thread-safe.
 */
public final class PeerJars {
    private static final Logger LOG = LoggerFactory.getLogger(PeerJars.class);

    private final int self;
    private final int faultyMax;
    private final List<ServiceBuild> localBuilds;
    private final Set<String> pinnedServices;
    private final BooleanSupplier isStateEmpty;
    private final boolean lostState;
    private final Set<Integer> greetedPeers = new TreeSet<>();

    private final Map<Integer, List<ServiceBuild>> compatiblePeers = new TreeMap<>();

    /** The services whose version depends on the jar, as of the replica's last checkpoint. */
    private List<ServiceBuild> undeterminedBuilds = List.of();

    private boolean stateIsCurrent;

    /** Whether too few peers start one of the {@link #undeterminedBuilds} services at this replica's version. */
    private volatile boolean versionUnconfirmed;

    /** Whether the cluster may have started at other versions than this replica would on an empty state. */
    private volatile boolean startUnconfirmed;

    /** The peers whose jars may conflict. Replaced as a whole, because every frame reads it. */
    private volatile Map<Integer, Conflict> conflicts = Map.of();

    /** A description of a peer's jars, which conflict either always or only while the state is empty. */
    private record Conflict(String jarsDescription, boolean unconditional) {}

    /**
     * Creates the comparison for one era.
     *
     * @param faultyMax the number of faulty replicas that the cluster tolerates
     * @param era the current era. After era 0, a replica without a state fetches one and never executes on an empty one
     * @param pinnedServices the services that have pinned jars in this replica's checkpoint
     * @param isStateEmpty returns whether this replica has no checkpoint yet
     * @param lostState whether the replica has run before, in which case it waits for a checkpoint instead of halting
     */
    public PeerJars(
            int self,
            int faultyMax,
            long era,
            List<ServiceBuild> localBuilds,
            Set<String> pinnedServices,
            BooleanSupplier isStateEmpty,
            boolean lostState) {
        this.self = self;
        this.faultyMax = faultyMax;
        this.localBuilds = ServiceBuild.except(localBuilds, pinnedServices);
        this.pinnedServices = Set.copyOf(pinnedServices);
        this.isStateEmpty = era == 0 ? isStateEmpty : () -> false;
        this.lostState = lostState;
        this.startUnconfirmed = isStartUnconfirmed();
    }

    /** The absence of conflicts is not enough, because a faulty peer can connect before the correct ones. */
    private boolean isStartUnconfirmed() {
        int agreeing = greetedPeers.size() - conflicts.size();
        return conflicts.size() > faultyMax || (!localBuilds.isEmpty() && (lostState || agreeing <= faultyMax));
    }

    /**
     * Records the greeting of a member.
     *
     * @return the reason to halt if more than f peers are incompatible, because at least one of them is correct
     */
    public synchronized Optional<String> onGreeting(int peer, Bytes greeting) {
        Greeting decoded = Greeting.decode(greeting);
        List<ServiceBuild> ours = ServiceBuild.except(localBuilds, decoded.pinnedServices());
        Optional<List<ServiceBuild>> theirs = decoded.jars()
                .map(all -> ServiceBuild.except(ServiceBuild.except(all, pinnedServices), decoded.pinnedServices()));
        Map<Integer, Conflict> next = new TreeMap<>(conflicts);
        Conflict before = next.remove(peer);
        boolean compatible = theirs.isPresent() && ServiceBuild.areCompatible(ours, theirs.get());
        String jars = theirs.map(ServiceBuild::describe).orElse("a malformed list of jars");
        if (!compatible || !startVersions(ours).equals(startVersions(theirs.orElseThrow()))) {
            next.put(peer, new Conflict(jars, !compatible));
        }
        conflicts = next;
        greetedPeers.add(peer);
        compatiblePeers.compute(peer, (id, old) -> compatible ? theirs.orElseThrow() : null);
        Optional<String> dropped = compareStartVersions();
        startUnconfirmed = isStartUnconfirmed();
        if (isIgnored(peer) && !Objects.equals(before, next.get(peer))) {
            LOG.warn(
                    "replica {}: ignoring replica {}, which runs with {}, while this replica has {}",
                    self,
                    peer,
                    jars,
                    ServiceBuild.describe(localBuilds));
        }
        List<String> ignored = next.entrySet().stream()
                .filter(entry -> isIgnored(entry.getKey()))
                .map(entry ->
                        "replica " + entry.getKey() + " has " + entry.getValue().jarsDescription())
                .toList();
        if (ignored.size() <= faultyMax) {
            return dropped;
        }
        return Optional.of(
                "this replica has " + ServiceBuild.describe(localBuilds) + ", but " + String.join(", and ", ignored)
                        + ". Copy the jars from a peer, and start once with --service FILE.jar --allow-service-change");
    }

    /**
     * Records the services whose version the replica's state does not determine. Call it before executing anything on a
     * recovered or fetched state.
     *
     * @param current whether the state contains every activation from before this replica received its jars
     * @return the reason to halt, as for {@link #onGreeting}
     */
    public synchronized Optional<String> onStateChanged(List<ServiceBuild> undeterminedServices, boolean current) {
        stateIsCurrent = current;
        undeterminedBuilds = List.copyOf(undeterminedServices);
        return compareStartVersions();
    }

    private Optional<String> compareStartVersions() {
        versionUnconfirmed =
                undeterminedBuilds.stream().anyMatch(build -> countPeersByStartVersion(build, 0) <= faultyMax);
        for (ServiceBuild build : undeterminedBuilds) {
            if (stateIsCurrent && countPeersByStartVersion(build, 1) > faultyMax) {
                LOG.warn(
                        "replica {}: its peers have dropped version {} of the service \"{}\", so it waits for a"
                                + " checkpoint with a later version. If the service is unused, install their jar",
                        self,
                        build.versions().get(0),
                        build.name());
            }
        }
        return undeterminedBuilds.stream()
                .filter(build -> stateIsCurrent && countPeersByStartVersion(build, -1) > faultyMax)
                .findFirst()
                .map(build -> "this replica has " + ServiceBuild.describe(List.of(build)) + ", but its peers run an"
                        + " earlier version, because the cluster has not activated version "
                        + build.versions().get(0) + ". Copy the jar from a peer, and start once with --service"
                        + " FILE.jar --allow-service-change");
    }

    /** Counts the peers that start a service earlier (-1) than this build, at the same version (0) or later (1). */
    private long countPeersByStartVersion(ServiceBuild build, int order) {
        return compatiblePeers.values().stream()
                .flatMap(List::stream)
                .filter(theirs -> theirs.name().equals(build.name())
                        && Integer.signum(theirs.versions().get(0)
                                        - build.versions().get(0))
                                == order)
                .count();
    }

    private static Set<String> startVersions(List<ServiceBuild> builds) {
        return builds.stream().map(ServiceBuild::nameAndStartVersion).collect(Collectors.toSet());
    }

    private boolean isIgnored(int peer) {
        Conflict conflict = conflicts.get(peer);
        return conflict != null && (conflict.unconditional() || (!lostState && isStateEmpty.getAsBoolean()));
    }

    /** Returns whether this frame from a replica must be dropped. */
    public boolean shouldDrop(int peer, Bytes frame) {
        Conflict conflict = conflicts.get(peer);
        if (conflict != null && conflict.unconditional()) {
            return true;
        }
        return isCommitOrDecision(frame)
                && (versionUnconfirmed || ((conflict != null || startUnconfirmed) && isStateEmpty.getAsBoolean()));
    }

    private static boolean isCommitOrDecision(Bytes frame) {
        return !frame.isEmpty()
                && (frame.get(0) == MessageType.COMMIT.code() || frame.get(0) == MessageType.DECISION.code());
    }
}
