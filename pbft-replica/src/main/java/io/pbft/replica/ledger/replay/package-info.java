/** Executes the entries of a ledger again, for auditors and observers. */
package io.pbft.replica.ledger.replay;
