package io.pbft.replica.ledger.replay;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.Registration;
import io.pbft.replica.driver.StateWrite;
import io.pbft.replica.ledger.LedgerBody;
import java.util.List;
import java.util.Optional;

/**
 * An operation of the ledger, with the facts that only its execution reveals.
 *
 * @param result the result or the error text, which matches the certified digest
 * @param caller the sender's registration before the batch, unless it has none
 * @param writes the written keys in ascending order. Only the state root of a later head confirms them
 */
public record ExecutedOperation(
        LedgerBody.Operation operation, Bytes result, Optional<Registration> caller, List<StateWrite> writes) {}
