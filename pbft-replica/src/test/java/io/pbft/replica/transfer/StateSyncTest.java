package io.pbft.replica.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.replica.TransferReport;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Input;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;

class StateSyncTest extends StateSyncFixture {
    /** Returns a live count of the nodes sent to replica 3 from now on. */
    private int[] countNodes() {
        int[] nodes = {0};
        for (int id = 0; id < 3; id++) {
            lies.set(id, message -> {
                nodes[0] += ((StateNodes) message).nodes().size();
                return message;
            });
        }
        return nodes;
    }

    @Test
    void stateIsFetchedFromAllSourcesWithPipelinedRequests() {
        Set<Integer> sources = new TreeSet<>();
        int[] waiting = {0, 0, 0};
        int[] most = {0, 0, 0};
        fetch(SEQ);
        while (!letters.isEmpty()) {
            List<MessageInFlight> requests = new ArrayList<>();
            while (!letters.isEmpty() && letters.peek().message() instanceof StateFetch) {
                MessageInFlight letter = letters.remove();
                requests.add(letter);
                sources.add(letter.to());
                most[letter.to()] = Math.max(most[letter.to()], ++waiting[letter.to()]);
            }
            requests.forEach(this::deliver);
            while (!letters.isEmpty() && letters.peek().message() instanceof StateNodes) {
                waiting[letters.peek().from()]--;
                deliver(letters.remove());
            }
        }
        run(100);
        isInstalled(SEQ);
        assertThat(sources).containsExactly(0, 1, 2);
        for (int requests : most) {
            assertThat(requests).isBetween(2, StateSync.REQUESTS_PER_SOURCE_MAX);
        }
    }

    @Test
    void sourceWithForgedNodesIsBannedAndReported() {
        int[] told = {0};
        lies.set(1, message -> {
            StateNodes nodes = (StateNodes) message;
            told[0]++;
            List<StateNodes.Node> forged = nodes.nodes().stream()
                    .map(node -> new StateNodes.Node(node.path(), node.content().concat(Bytes.utf8("x"))))
                    .toList();
            return new StateNodes(nodes.seq(), true, forged);
        });
        fetch(SEQ);
        run(1_000);
        isInstalled(SEQ);
        assertThat(told[0]).isLessThanOrEqualTo(StateSync.REQUESTS_PER_SOURCE_MAX);
        assertThat(notes).hasSize(1);
        assertThat(notes.get(0)).startsWith(CoreEvent.STATE_SOURCE_BANNED + " replica 1 ");
        // The ban persists for the next target.
        told[0] = 0;
        installed.clear();
        change(0, 300, "changed");
        checkpoint(2 * SEQ, Map.of());
        fetch(2 * SEQ);
        run(1_000);
        isInstalled(2 * SEQ);
        assertThat(told[0]).isZero();
    }

    @Test
    void sourceWithNodesOfADifferentStateIsBanned() {
        for (int i = 0; i < ENTRIES; i++) {
            stores.get(1).state().put(Bytes.utf8("key-" + i), Bytes.utf8("forged"));
        }
        Digest certified = root;
        stores.get(1).takeCheckpoint(2 * SEQ, Map.of(), digest -> {});
        lies.set(1, message -> new StateNodes(SEQ, true, ((StateNodes) message).nodes()));
        fetch(SEQ);
        while (installed.isEmpty() && !letters.isEmpty()) {
            MessageInFlight letter = letters.remove();
            deliver(
                    letter.to() == 1 && letter.message() instanceof StateFetch asked
                            ? new MessageInFlight(3, 1, new StateFetch(2 * SEQ, asked.paths()))
                            : letter);
        }
        run(1_000);
        root = certified;
        assertThat(stores.get(3).durableRoot()).isEqualTo(certified);
        assertThat(notes).anyMatch(note -> note.startsWith(CoreEvent.STATE_SOURCE_BANNED + " replica 1 "));
    }

    /** Source 0 is silent, so it is never banned. The other two sources have a different state at first. */
    @Test
    void bannedSourceIsQueriedAgainAfterItsBanEnds() {
        lies.set(0, message -> new StateFetch(0, List.of()));
        for (int id = 1; id < 3; id++) {
            lies.set(id, message -> new StateNodes(SEQ, true, List.of(new StateNodes.Node(Bytes.EMPTY, Bytes.EMPTY))));
        }
        fetch(SEQ);
        run(SourceBans.BAN_MILLIS / TICK_MILLIS / 2);
        assertThat(notes)
                .filteredOn(note -> note.startsWith(CoreEvent.STATE_SOURCE_BANNED.name()))
                .hasSize(2);
        lies.set(1, UnaryOperator.identity());
        run(SourceBans.BAN_MILLIS / TICK_MILLIS);
        isInstalled(SEQ);
    }

    @Test
    void unresponsiveSourceIsReportedAndBackedOff() {
        int[] asked = {0};
        lies.set(0, message -> new StateFetch(0, List.of()));
        lies.set(1, message -> new StateNodes(SEQ, false, List.of()));
        lies.set(2, message -> new StateNodes(SEQ, false, List.of()));
        lies.set(3, message -> {
            asked[0]++;
            return message;
        });
        fetch(SEQ);
        for (int i = 0; i < 2_000; i++) {
            tick();
        }
        assertThat(notes)
                .hasSizeBetween(3, 8)
                .allMatch(note -> note.startsWith(CoreEvent.STATE_SOURCE_SLOW + " replica 0 "));
        lies.set(1, UnaryOperator.identity());
        run(10_000);
        isInstalled(SEQ);
    }

    /** Source 0 never has the state, so its prompt responses must not keep the silent sources in their backoff. */
    @Test
    void stalledTransferProbesSilentSourcesInRotation() {
        int[] lost = {0};
        lies.set(0, message -> new StateNodes(SEQ, false, List.of()));
        for (int id = 1; id < 3; id++) {
            lies.set(id, message -> {
                lost[0]++;
                return new StateFetch(0, List.of());
            });
        }
        fetch(SEQ);
        int probeTicks = StateSync.TIMEOUT_MILLIS / TICK_MILLIS;
        for (int i = 0; i < 80 * probeTicks; i++) {
            tick();
        }
        assertThat(notes).as("timeouts, which still double the backoff").hasSizeLessThanOrEqualTo(2 * 7);
        assertThat(lost[0]).isLessThanOrEqualTo(80 + notes.size());
        lies.set(2, UnaryOperator.identity());
        run(3 * probeTicks);
        isInstalled(SEQ);
    }

    @Test
    void unrequestedNodesDoNotStallTheTransfer() {
        lies.set(0, message -> {
            StateNodes nodes = (StateNodes) message;
            return new StateNodes(nodes.seq(), true, List.of(new StateNodes.Node(Bytes.utf8("?"), Bytes.EMPTY)));
        });
        fetch(SEQ);
        run(1_000);
        isInstalled(SEQ);
        assertThat(notes).allMatch(note -> note.startsWith(CoreEvent.STATE_SOURCE_SLOW + " replica 0 "));
    }

    /** The state is large, because a small one is complete before the slow source times out. */
    @Test
    void aSourceFarSlowerThanTheOthersLosesItsRequests() {
        List<MessageInFlight> held = new ArrayList<>();
        becomesLarge(2 * SEQ);
        fetch(2 * SEQ);
        for (int i = 0; i < 200 && installed.isEmpty(); i++) {
            syncs.forEach(StateSync::tick);
            servers.forEach(StateServer::tick);
            while (!letters.isEmpty()) {
                MessageInFlight letter = letters.remove();
                if (letter.from() == 2) {
                    held.add(letter);
                } else {
                    deliver(letter);
                }
            }
        }
        isInstalled(2 * SEQ);
        assertThat(notes).isNotEmpty().allMatch(note -> note.startsWith(CoreEvent.STATE_SOURCE_SLOW + " replica 2 "));
        assertThat(held).isNotEmpty();
    }

    /** Replicas 4 and 5 are queried first. Each reports that it lacks the state just before its request would time out. */
    @Test
    void twoSlowSourcesCannotKeepTheRootFromTheOthers() {
        members = 7;
        start(3, stores.get(3));
        int delay = StateSync.TIMEOUT_MILLIS / TICK_MILLIS - 1;
        Map<Integer, Integer> deniesAt = new HashMap<>();
        fetch(SEQ);
        for (int now = 0; now < 10 * delay && installed.isEmpty(); now++) {
            Integer denier = deniesAt.remove(now);
            if (denier != null) {
                syncs.get(3).onNodes(denier, new StateNodes(SEQ, false, List.of()));
            }
            while (!letters.isEmpty()) {
                MessageInFlight letter = letters.remove();
                if (letter.to() < REPLICAS) {
                    deliver(letter);
                } else {
                    deniesAt.put(now + delay, letter.to());
                }
            }
            syncs.forEach(StateSync::tick);
            servers.forEach(StateServer::tick);
        }
        isInstalled(SEQ);
    }

    /** Replica 0 is queried first. Its responses are valid and in time, but the target has always changed meanwhile. */
    @Test
    void slowSourceCannotKeepAMovingTargetFromTheOthers() {
        int delay = StateSync.TIMEOUT_MILLIS / TICK_MILLIS - 1;
        Map<Integer, List<MessageInFlight>> due = new HashMap<>();
        long seq = SEQ;
        fetch(seq);
        for (int now = 0; now < 20 * delay && installed.isEmpty(); now++) {
            if (now % delay == delay / 2) {
                seq += SEQ;
                othersGoOnTo(seq);
            }
            due.getOrDefault(now, List.of()).forEach(this::deliver);
            while (!letters.isEmpty()) {
                MessageInFlight letter = letters.remove();
                if (letter.from() == 0) {
                    due.computeIfAbsent(now + delay, tick -> new ArrayList<>()).add(letter);
                } else {
                    deliver(letter);
                }
            }
            syncs.forEach(StateSync::tick);
            servers.forEach(StateServer::tick);
        }
        assertThat(installed).hasSize(1);
    }

    @Test
    void singleSourceCannotRaiseTheTimeout() {
        int patience = StateSync.TIMEOUT_MILLIS / TICK_MILLIS;
        fetch(SEQ);
        for (int i = 0; i < patience - 1; i++) {
            syncs.get(3).tick();
        }
        // Replica 0 supplies the root just in time, and no further request gets a response.
        deliver(2);
        for (int i = 0; i < patience; i++) {
            syncs.get(3).tick();
        }
        assertThat(notes).anyMatch(note -> note.contains("has not responded for " + patience + " ticks"));
    }

    /** Runs until replica 3 has the state, with a one-way delay of {@code ticks} to and from {@code far}. */
    private int runWithDelay(Set<Integer> far, int ticks, int limit) {
        List<List<MessageInFlight>> due = new ArrayList<>();
        for (int now = 0; now < limit; now++) {
            while (due.size() <= now + ticks) {
                due.add(new ArrayList<>());
            }
            letters.addAll(due.get(now));
            while (!letters.isEmpty()) {
                MessageInFlight letter = letters.remove();
                boolean delayed = far.contains(letter.from()) || far.contains(letter.to());
                if (delayed && !due.get(now).remove(letter)) {
                    due.get(now + ticks).add(letter);
                } else {
                    deliver(letter);
                }
            }
            if (!installed.isEmpty()) {
                return now;
            }
            syncs.forEach(StateSync::tick);
            servers.forEach(StateServer::tick);
        }
        return limit;
    }

    /** The round trip of 800 ms, as in simulator seed 5255, exceeds the initial timeout. */
    @Test
    void timeoutAdaptsIfAllSourcesAreDistant() {
        fetch(SEQ);
        runWithDelay(Set.of(0, 1, 2), 40, 2_000);
        isInstalled(SEQ);
        // Each source times out once, because the timeout rises only after f + 1 round trips are known.
        assertThat(notes).hasSize(3).doesNotHaveDuplicates();
    }

    /** Each response arrives long after its request timed out and was possibly repeated. */
    @Test
    void veryLateResponsesAreUsed() {
        fetch(SEQ);
        runWithDelay(Set.of(0, 1, 2), 250, 20_000);
        isInstalled(SEQ);
    }

    @Test
    void singleDistantSourceIsSufficient() {
        lies.set(0, message -> new StateFetch(0, List.of()));
        lies.set(1, message -> new StateFetch(0, List.of()));
        fetch(SEQ);
        runWithDelay(Set.of(2), 40, 5_000);
        isInstalled(SEQ);
    }

    /** The nearby sources respond just long enough to set a short timeout, so the distant one is always late. */
    @Test
    void consistentlyLateSourceIsUsedWithoutRepeatedReports() {
        int[] answers = {0};
        for (int near = 0; near < 2; near++) {
            lies.set(near, message -> answers[0]++ < 4 ? message : new StateFetch(0, List.of()));
        }
        fetch(SEQ);
        runWithDelay(Set.of(2), 40, 20_000);
        isInstalled(SEQ);
        assertThat(notes).filteredOn(note -> note.contains("replica 2 ")).hasSizeBetween(1, 2);
    }

    @Test
    void onlyChangedNodesAreTransferred() {
        fetch(SEQ);
        run(1_000);
        installed.clear();
        change(7, 8, "changed");
        checkpoint(2 * SEQ, Map.of());
        int[] nodes = countNodes();
        fetch(2 * SEQ);
        run(1_000);
        isInstalled(2 * SEQ);
        assertThat(nodes[0]).isLessThan(20);
    }

    /** The target changes every second tick, faster than a full transfer could finish (rule: moving target). */
    @Test
    void aMovingTargetIsReached() {
        int[] nodes = countNodes();
        long seq = SEQ;
        fetch(seq);
        for (int round = 0; round < 500 && stores.get(3).durableSeq() < seq; round++) {
            for (int i = 0; i < 6 && !letters.isEmpty(); i++) {
                deliver(letters.remove());
            }
            if (round % 2 == 1 && stores.get(3).durableSeq() < seq) {
                change(round % 100 * 10, round % 100 * 10 + 3, "round " + round);
                seq += SEQ;
                checkpoint(seq, Map.of());
                servers.forEach(
                        server -> server.releaseOldCheckpoints(new CheckpointCertificate(disk.seq(), root, List.of())));
                fetch(seq);
            }
            syncs.forEach(StateSync::tick);
            servers.forEach(StateServer::tick);
        }
        installed.subList(0, installed.size() - 1).clear();
        isInstalled(seq);
        // There were about twenty targets, and fetching each from scratch would take about 700 nodes.
        assertThat(nodes[0]).isLessThan(ENTRIES);
    }

    /** Changes are fetched once at the end instead of at every checkpoint of the peers. */
    @Test
    void currentTargetIsFinishedWhileSourcesRetainIt() {
        fetch(SEQ);
        deliver(40);
        othersGoOnTo(2 * SEQ);
        assertThat(syncs.get(3).report().orElseThrow().seq()).isEqualTo(SEQ);
        assertThat(syncs.get(3).isTargetOutdated()).isTrue();
        run(100);
        assertThat(installed).extracting(Input.StateInstalled::seq).containsExactly(SEQ, 2 * SEQ);
        installed.remove(0);
        isInstalled(2 * SEQ);
        assertThat(syncs.get(3).isTargetOutdated()).isFalse();
    }

    /** Each tree level takes a round trip, and not all levels fit into the time between two targets. */
    @Test
    void movingTargetIsReachedWithDistantSources() {
        int betweenTargets = 60;
        Deque<List<MessageInFlight>> underWay = new ArrayDeque<>(Collections.nCopies(12, List.of()));
        long seq = SEQ;
        for (int i = 0; i < 20 * betweenTargets; i++) {
            if (i % betweenTargets == 0) {
                seq += SEQ;
                change(0, ENTRIES, "at " + seq);
                checkpoint(seq, Map.of());
                fetch(seq);
            }
            tickFarAway(underWay);
        }
        assertThat(installed).hasSizeGreaterThan(5);
    }

    @Test
    void targetThatNoSourceRetainsIsAbandoned() {
        fetch(SEQ);
        deliver(10);
        othersGoOnTo(2 * SEQ);
        for (int id = 0; id < 3; id++) {
            lies.set(id, message -> {
                StateNodes nodes = (StateNodes) message;
                return nodes.seq() == SEQ ? new StateNodes(SEQ, false, List.of()) : nodes;
            });
        }
        run(1_000);
        isInstalled(2 * SEQ);
    }

    @Test
    void nodesReceivedBeforeACrashAreNotRefetched() {
        int[] nodes = countNodes();
        fetch(SEQ);
        deliver(40);
        int before = nodes[0];
        letters.clear();
        start(3, new MemoryStateStore(disk, this::write));
        fetch(SEQ);
        run(1_000);
        isInstalled(SEQ);
        assertThat(before).isPositive();
        assertThat(syncs.get(3).report()).isEmpty();
        int[] again = countNodes();
        start(3, new MemoryStateStore(new MemoryStateStore.Disk()));
        installed.clear();
        fetch(SEQ);
        run(1_000);
        // Only the nodes that were in flight are fetched twice.
        assertThat(nodes[0]).isLessThan(again[0] + before);
    }

    @Test
    void crashDuringInstallKeepsTheOldStateAndTheFetchedNodes() {
        slowDisk = true;
        fetch(SEQ);
        deliverAll();
        tick();
        assertThat(writes).hasSize(1);
        assertThat(syncs.get(3).report().orElseThrow().phase()).isEqualTo("INSTALLING");
        assertThat(stores.get(3).durableSeq()).isZero();
        assertThat(stores.get(3).state().scan(Bytes.EMPTY, Bytes.EMPTY, 1)).isEmpty();
        writes.clear();
        slowDisk = false;
        start(3, new MemoryStateStore(disk, this::write));
        int[] nodes = countNodes();
        fetch(SEQ);
        run(100);
        isInstalled(SEQ);
        assertThat(nodes[0]).isZero();
    }

    @Test
    void targetSetDuringInstallIsFetchedAfterwards() {
        slowDisk = true;
        fetch(SEQ);
        deliverAll();
        tick();
        assertThat(writes).hasSize(1);
        othersGoOnTo(2 * SEQ);
        othersGoOnTo(3 * SEQ);
        tick();
        assertThat(stores.get(3).durableSeq()).isZero();
        int[] nodes = countNodes();
        writes.remove().run();
        assertThat(stores.get(3).durableSeq()).isEqualTo(SEQ);
        installed.clear();
        slowDisk = false;
        run(100);
        isInstalled(3 * SEQ);
        assertThat(nodes[0]).isPositive().isLessThan(30);
    }

    /** The core returns to an earlier target if that checkpoint becomes stable and the later one does not. */
    @Test
    void returnToTheTargetBeingInstalledCausesNoSecondInstall() {
        slowDisk = true;
        CheckpointCertificate first = new CheckpointCertificate(SEQ, root, List.of());
        fetch(SEQ);
        deliverAll();
        tick();
        assertThat(writes).hasSize(1);
        othersGoOnTo(2 * SEQ);
        syncs.get(3).startOrRetarget(first);
        Bytes executed = Bytes.utf8("executed after the transfer");
        whenInstalled = () -> {
            whenInstalled = () -> {};
            stores.get(3).state().put(executed, executed);
        };
        slowDisk = false;
        writes.remove().run();
        tick();
        assertThat(stores.get(3).state().get(executed)).contains(executed);
        assertThat(installed).extracting(Input.StateInstalled::seq).containsExactly(SEQ);
        assertThat(syncs.get(3).isActive()).isFalse();
    }

    @Test
    void reportShowsProgressAndSources() {
        fetch(SEQ);
        TransferReport first = syncs.get(3).report().orElseThrow();
        assertThat(first.bytesReceived()).isZero();
        assertThat(first.entries()).isZero();
        deliver(30);
        TransferReport report = syncs.get(3).report().orElseThrow();
        assertThat(report.seq()).isEqualTo(SEQ);
        assertThat(report.phase()).isEqualTo("FETCHING");
        assertThat(report.entries()).isEqualTo(ENTRIES + 1);
        assertThat(report.entriesMissing()).isBetween(1L, (long) ENTRIES);
        assertThat(report.bytesReceived()).isPositive().isLessThan(report.bytesExpected());
        assertThat(report.sources()).extracting(TransferReport.Source::replica).containsExactly(0, 1, 2);
        assertThat(report.sources()).extracting(TransferReport.Source::state).containsOnly("ASKED");
        assertThat(report.sources().stream()
                        .mapToLong(TransferReport.Source::bytesReceived)
                        .sum())
                .isEqualTo(report.bytesReceived());
        deliverAll();
        run(100);
        isInstalled(SEQ);
    }

    /**
     * The source had a divergent checkpoint at this sequence number, then rolled back and reached the certified one.
     */
    @Test
    void rolledBackSourceServesTheCertifiedState() {
        Digest before = root;
        stores.get(0).state().put(Bytes.utf8("extra"), Bytes.utf8("of another version"));
        stores.get(0).takeCheckpoint(2 * SEQ, Map.of(), digest -> {});
        StateInstall back = stores.get(0).install(SEQ, before);
        assertThat(back.isComplete()).isTrue();
        back.commit(done -> {});
        change(0, 100, "later");
        checkpoint(2 * SEQ, Map.of());
        Bytes told = stores.get(0).node(2 * SEQ, Bytes.EMPTY).orElseThrow().content();
        assertThat(Digest.of(told)).as("digest of the served root node").isNotEqualTo(root);
        for (int id = 0; id < 3; id++) {
            servers.get(id).releaseOldCheckpoints(new CheckpointCertificate(2 * SEQ, root, List.of()));
        }
        fetch(2 * SEQ);
        run(200);
        isInstalled(2 * SEQ);
        assertThat(notes).isEmpty();
    }

    /** A learner requests the newest state as soon as it has installed one. */
    @Test
    void targetSetByTheInstallCallbackOverridesTheDeferredOne() {
        fetch(SEQ);
        deliver(40);
        othersGoOnTo(2 * SEQ);
        change(8, 9, "changed");
        checkpoint(3 * SEQ, Map.of());
        whenInstalled = () -> {
            whenInstalled = () -> {};
            fetch(3 * SEQ);
        };
        for (int i = 0; i < 100; i++) {
            tick();
        }
        assertThat(installed).extracting(Input.StateInstalled::seq).containsExactly(SEQ, 3 * SEQ);
    }
}
