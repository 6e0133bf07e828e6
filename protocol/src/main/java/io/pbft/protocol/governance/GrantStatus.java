package io.pbft.protocol.governance;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireReader;
import java.util.List;
import java.util.Optional;
import org.jetbrains.annotations.ApiStatus;

/**
 * A {@link Grant} and its present use.
 *
 * @param clients the IDs of the active clients that were added under the grant
 * @param changes the additions and rotations since the grant was last set
 * @param quotaClient the first client that was added. Its {@link io.pbft.protocol.ClientQuota} is the shared quota, even after
 *     its revocation
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record GrantStatus(Grant grant, List<Integer> clients, int changes, Optional<Integer> quotaClient) {
    public GrantStatus {
        clients = List.copyOf(clients);
    }

    /** Returns the reason why the organization cannot make this addition or update alone, if there is one. */
    public Optional<String> obstacle(Action change) {
        if (change instanceof Action.UpdateClient update && !clients.contains(update.id())) {
            return Optional.of("client " + update.id() + " is revoked or was not added under the grant");
        } else if (ClientRecord.introducedBy(change).filter(grant::covers).isEmpty()) {
            return Optional.of("the client's permissions exceed the grant");
        } else if (forbids(change)) {
            return Optional.of("a client under a grant keeps its permissions");
        } else if (change instanceof Action.AddClient add && add.quotaBytes() != 0) {
            return Optional.of("the clients share the grant's quota, and cannot have their own");
        } else if (change instanceof Action.AddClient && clients.size() >= grant.clientsMax()) {
            return Optional.of("the limit on active clients, " + grant.clientsMax() + ", is reached");
        }
        return changes >= grant.changesMax()
                ? Optional.of("the limit on additions and rotations, " + grant.changesMax() + ", is reached")
                : Optional.empty();
    }

    /**
     * Returns whether the action changes the owner, permissions or quota of one of the clients, which not even a vote may do. A
     * restricted client would survive a narrower grant, and its timers would retain the former permissions.
     */
    public boolean forbids(Action action) {
        if (action instanceof Action.UpdateClient update && clients.contains(update.id())) {
            return !grant.covers(update.after())
                    || !update.after().rights().equals(update.before().rights());
        }
        return action instanceof Action.SetQuota set
                && (clients.contains(set.id()) || quotaClient.equals(Optional.of(set.id())));
    }

    /** Internal. Returns the encoding for the wire and the state. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Bytes encode() {
        return Fields.encode(out -> {
            Fields.put(out, grant, clients.size());
            clients.forEach(out::u32);
            out.u32(changes);
            out.bool(quotaClient.isPresent());
            quotaClient.ifPresent(out::u32);
        });
    }

    /** Internal. Decodes the result of {@link #encode}. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static GrantStatus read(WireReader in) {
        return new GrantStatus(
                Grant.read(in),
                Fields.list(in, Grant.CLIENTS_MAX, Fields::number),
                Fields.number(in),
                in.bool("present") ? Optional.of(Fields.number(in)) : Optional.empty());
    }
}
