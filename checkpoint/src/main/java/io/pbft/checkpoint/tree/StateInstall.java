package io.pbft.checkpoint.tree;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.message.StateNodes;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;

/**
 * The store's side of a state transfer, which tracks missing and received nodes. Every node is verified against the
 * digest in its parent before it is used. Only subtrees that differ from the local state are requested.
 *
 * <p>All calls return quickly regardless of the state's size. {@link #missingPaths} examines the nodes of earlier transfers
 * incrementally, and {@link #commit} runs in the background. Not thread-safe.
 */
public interface StateInstall {
    /**
     * The progress of a transfer. Only {@code bytesExpected} is an estimate.
     *
     * @param bytesReceived the size of the received nodes
     * @param bytesExpected the estimated total size to receive, which grows early in the transfer
     * @param entriesMissing the number of entries below nodes that are missing or not examined yet
     * @param entries the number of entries in the whole state, or 0 until the root is available
     */
    record Progress(long bytesReceived, long bytesExpected, long entriesMissing, long entries) {}

    long seq();

    Digest root();

    /**
     * Returns up to {@code max} paths of missing nodes that are not in {@code except}. More paths appear as nodes
     * arrive. The list may be empty before the transfer is complete, because local nodes are still being examined or
     * the disk is behind. In that case, call again soon.
     */
    List<Bytes> missingPaths(Set<Bytes> except, int max);

    /**
     * The part of the state that depends on some unavailable nodes.
     *
     * @param entries the number of entries in or below those nodes, or 0 if the root is missing and the count is
     *     unknown
     * @param descriptions descriptions of some affected entries, by key if possible and otherwise by key hash prefix
     */
    record Gap(long entries, List<String> descriptions) {
        public Gap {
            descriptions = List.copyOf(descriptions);
        }
    }

    /**
     * Describes the data that would be lost if no replica had {@code paths}. Paths that are not missing are ignored.
     * Returns empty while quarantined states, which may contain the nodes, are still being read.
     */
    default Optional<Gap> describeGap(Set<Bytes> paths) {
        return Optional.empty();
    }

    /** Accepts a node. Returns false without changes if its content does not match the certified tree. */
    boolean offerNode(StateNodes.Node node);

    /**
     * Returns whether no node is missing and no local checkpoint is in flight, which could invalidate the comparison.
     * The result can change in either direction without a node arriving, so callers must poll it.
     */
    boolean isComplete();

    /**
     * Installs the complete state atomically in the background. Until the state is durable, reads see the old state. A
     * crash leaves either the old state with the received nodes, or an install that the next start completes. No
     * checkpoint or other transfer may start meanwhile.
     *
     * @param onEnd called on the thread that calls the store. True means that {@link
     *     io.pbft.checkpoint.store.StateStore#durableSeq} is now this checkpoint. False means that some nodes were corrupted
     *     on disk and are missing again
     * @throws IllegalStateException if the transfer is not complete
     */
    void commit(Consumer<Boolean> onEnd);

    /** Returns the completed fraction of {@link #commit} from 0 to 1, or 0 if it is unknown. */
    default double commitProgress() {
        return 0;
    }

    /** Cancels the transfer. The received nodes may be retained for the next one. */
    void abandon();

    Progress progress();
}
