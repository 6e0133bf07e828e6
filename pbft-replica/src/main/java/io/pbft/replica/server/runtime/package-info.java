/**
 * The threads, event loop and logging of a running replica, and the switch between eras. Not public API.
 *
 * <h2>Threads</h2>
 *
 * <p>In these names, I is the replica's ID. {@code ServerOptions} sets the counts.
 *
 * <ul>
 *   <li>{@code pbft-I-net-K} (CPUs / 4, at least 1) is a Netty event loop for framing and TLS. It never blocks.
 *   <li>{@code pbft-I-verify-K} (CPUs / 2, at least 2) decodes messages and verifies signatures, and never accesses protocol
 *       state. These threads serve the senders in turns of one frame ({@code VerifierThreads}), and share the client
 *       signatures of a batch in small chunks that also wait for their turn ({@code ParallelChecks}).
 *   <li>{@code pbft-I-background-verify-0} verifies batches with too many approvals, one per sender. Later frames overtake
 *       them.
 *   <li>{@code pbft-I-core} runs the core and the state machine. It never uses a socket or waits for an fsync.
 *   <li>{@code pbft-journal} writes group commits, and {@code pbft-I-reply-K} (CPUs / 8, at least 1) signs reply trees.
 *   <li>{@code pbft-state} writes checkpoints, and the ledger's entries before them. {@code pbft-scrub} scans the disk for
 *       corruption.
 *   <li>{@code pbft-I-discovery} searches for missed eras, {@code pbft-I-proofs} merges old transition proofs, and
 *       {@code pbft-I-era} switches to the next era during a reconfiguration.
 *   <li>{@code pbft-I-ledger} publishes the ledger's heads, closes its gaps and serves its readers.
 *   <li>{@code pbft-dns-HOST} exists during the lookup of a peer's name ({@code NameResolver}). No other thread looks up
 *       such a name.
 *   <li>{@code pbft-heap} collects the old generation of the serial collector before it is full ({@code HeapTrimmer}).
 *   <li>{@code pbft-I-watch} polls the status of peers.
 *   <li>{@code pbft-I-watchdog} detects a service call that does not return, and never waits for the core or the network. If
 *       a call is still running at shutdown, {@code pbft-I-close} closes the storage once it returns.
 *   <li>{@code pbft-deep-json} repeats a call that exceeds 128 levels of JSON with a large stack, while its caller waits
 *       ({@code JsonLimits}).
 *   <li>Two threads named {@code pbft-output} write standard error and {@code System.out} in each server of the command
 *       ({@code ServerOutput}), so that no other thread waits for the log's reader.
 *   <li>{@code admin} answers HTTP requests from published reports, never from live state.
 * </ul>
 *
 * <p>With one or two CPUs, a single event loop replaces the network, verifier, core, journal and reply threads
 * ({@code CoreThread}). It writes no frame while it handles queued messages, so a primary first handles them for up to one
 * tick and then proposes their requests together ({@code Input.Burst}).
 *
 * <h2>Bounds of the queues</h2>
 *
 * <p>Most queues have no capacity, because their producers must not block. A limit on the producers protects them instead.
 * {@code ReplicaHeap} derives the limits for all clients together, and that of a peer's send queue, from the heap.
 *
 * <ul>
 *   <li>{@code Admission} limits the frames in {@code VerifierThreads} and {@code Inbox} to 4,096 or 16 MiB per replica, 256
 *       or 4 MiB per client, and a total for all clients. Each completion in {@code Inbox} belongs to a write that the core
 *       has started.
 *   <li>{@code JournalWriter} holds 8,192 items, and then blocks the core.
 *   <li>The log window limits the checkpoints in {@code StateWriterThread}, although each view change can admit a further
 *       window. A state transfer pauses at 16 MiB ({@code StagingArea}). Reports of corruption are dropped while 1,024 jobs
 *       wait, because they recur.
 *   <li>{@code ReplyThreads} holds 128 batches, and then the core signs the replies itself.
 *   <li>Each lane of a {@code SendQueue} has a limit in frames and bytes, and drops its oldest frame.
 *   <li>On the ledger's thread, one head and one refetch wait at a time, and {@code LedgerServer} limits the reads of each
 *       reader.
 *   <li>{@code HandshakeLimiter} and {@code DialLimiter} limit TLS handshakes. {@code ConnectionTasks} withdraws the tasks
 *       of a closed connection.
 *   <li>{@code RequestThreads} has no queue for HTTP requests, and aborts the oldest request instead.
 * </ul>
 */
package io.pbft.replica.server.runtime;
