package io.pbft.client.admin;

import java.util.List;
import org.jetbrains.annotations.ApiStatus;

/**
 * The result of a proposal that the replicas have accepted.
 *
 * @param addedClients the IDs of the clients that it added, in the order of its actions
 * @param pending whether its era has not been seen to start, because it waits for new replicas or retires the key with
 *     which it was submitted
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record ProposalResult(List<Integer> addedClients, boolean pending) {
    public ProposalResult {
        addedClients = List.copyOf(addedClients);
    }
}
