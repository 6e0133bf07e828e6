package io.pbft.replica.core.replicated;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.LearnerIds;
import java.util.OptionalInt;

/**
 * The result of an administrative operation.
 *
 * @param changedNode the node that was registered, revoked or given a new key, if any; changes to {@link LearnerIds} are
 *     not reported
 */
public record AdminOutcome(Bytes result, OptionalInt changedNode) {
    AdminOutcome(AdminResult result) {
        this(result.encode(), OptionalInt.empty());
    }
}
