package io.pbft.client.core;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Outcome;

/**
 * The agreed result of an unordered read.
 *
 * @param outcome {@link Outcome#EXECUTED} or {@link Outcome#FAILED}
 * @param seq at least one correct replica computed the result from its state after this sequence number. Without {@link
 *     Input.Read#needsExactSeq}, that state may be a later one
 * @param timeMillis the agreed time of that state, or the corresponding lower bound
 */
public record AgreedRead(Outcome outcome, Bytes result, long seq, long timeMillis) {}
