package io.pbft.simulator.check;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Era;
import io.pbft.protocol.Statement;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Vote;
import io.pbft.simulator.workload.Call;

/** Names protocol messages and operations in the descriptions of violations. */
final class ViolationText {
    private ViolationText() {}

    /** Spells the type of a message or journal entry as the paper does. */
    static String of(Enum<?> type) {
        return type.name().replace("PROPOSAL", "PRE_PREPARE").replace('_', '-');
    }

    static String of(Statement statement) {
        String name = statement.signer().toString().replace('-', ' ') + "'s " + of(statement.type());
        if (statement instanceof Vote vote) {
            return name + " (view " + Era.text(vote.view()) + ", sequence number " + vote.seq() + ", batch "
                    + vote.digest() + ")";
        }
        return statement instanceof Checkpoint vote
                ? name + " (sequence number " + vote.seq() + ", state " + vote.state() + ")"
                : name;
    }

    static String of(Bytes operation) {
        return Call.decode(operation).map(Call::toString).orElse(operation.size() + "-byte operation");
    }
}
