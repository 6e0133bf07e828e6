package io.pbft.audit.history;

import io.pbft.protocol.Administrators;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.membership.LearnerIds;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.replica.ledger.replay.ExecutedOperation;
import io.pbft.support.text.Literal;

/** The sender of an operation. Its name and its organization are empty if it has none, or if they are unknown. */
public record Caller(int id, String name, String organization) {
    /** Returns the sender as it was registered when the operation was executed. */
    public static Caller of(ExecutedOperation executed) {
        int id = executed.operation().leaf().client();
        return executed.caller()
                .map(client -> new Caller(id, client.name(), client.owner()))
                .orElseGet(() -> new Caller(id, "", ""));
    }

    public String describe() {
        if (id == FiredTimer.CLIENT) {
            return "timer";
        }
        String role = LearnerIds.isLearner(id)
                ? "joining replica " + LearnerIds.replicaId(id)
                : RecoveryAgentIds.isAgent(id)
                        ? "recovery agent " + RecoveryAgentIds.replicaId(id)
                        : id >= Administrators.FIRST_ID ? "administrator " + id : "client " + id;
        return role
                + (name.isEmpty() ? "" : " " + Literal.of(name))
                + (organization.isEmpty() ? "" : " of " + organization);
    }
}
