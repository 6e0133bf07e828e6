/**
 * Internal: the parts of a running client that surround its core. They provide the interface to the network,
 * backpressure, session epochs and the tracking of the cluster's configuration.
 *
 * <p>The core runs on the event loop that reads the connections, so a reply crosses threads only once on its way to the
 * caller. All clients share {@code CallbackPool} for futures and subscribers. Its monitor thread adds workers while
 * callbacks block, and runs the callbacks that an application's executor has dropped.
 *
 * <p>{@code OutstandingLimit} limits the calls in {@code ClientLoop}, and {@code FrameBacklog} pauses a replica's connection
 * at 256 frames or its share of {@code receiveBytesMax}. The core limits the events in callbacks. {@code CallbackPool} has a
 * task for each completed call and no fixed bound, so it grows if an application keeps submitting calls while its callbacks
 * block. Likewise, only the application limits its requests for reports and subscriptions.
 */
package io.pbft.client.runtime;
