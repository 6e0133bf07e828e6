package io.pbft.audit.history;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.support.text.Literal;
import java.util.List;

/**
 * Describes an operation and its result without a ledger, as a receipt or a proof contains them. The text is printable
 * ASCII, and two different operations of a client never have the same text.
 */
public final class OperationText {
    private OperationText() {}

    public static String operation(int client, Bytes operation) {
        return decode(client, operation, AdminText.WITHOUT_CONTEXT).text().get();
    }

    public static String result(int client, Bytes operation, Outcome outcome, Bytes result) {
        return outcome == Outcome.EXECUTED
                ? decode(client, operation, AdminText.WITHOUT_CONTEXT).result(result)
                : outcome + " " + Literal.of(result);
    }

    static DecodedOperation decode(int client, Bytes operation, AdminText admin) {
        if (client < Administrators.FIRST_ID) {
            return DecodedOperation.of(operation);
        }
        try {
            return client == FiredTimer.CLIENT ? DecodedOperation.ofTimer(operation) : admin.decode(operation);
        } catch (MalformedMessage e) {
            // An administrator's operation never reaches a service, even if it looks like one of theirs.
            return new DecodedOperation(() -> Literal.of(operation), Literal::of, List.of(), List.of(), false);
        }
    }
}
