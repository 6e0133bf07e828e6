package io.pbft.replica.core.admin;

import io.pbft.crypto.Bytes;
import java.util.List;

/**
 * The result of an administrative operation.
 *
 * @param changedNodes the nodes that were registered, revoked or given a new key; changes to {@link
 *     io.pbft.protocol.membership.LearnerIds} are not reported
 */
public record AdminOutcome(Bytes result, List<Integer> changedNodes) {}
