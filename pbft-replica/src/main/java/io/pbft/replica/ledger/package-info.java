/**
 * Internal: stores, reads, copies and verifies the files of a ledger. See docs/reference/ledger.md. The directory, the
 * reader and the copier have no thread or clock of their own, so the simulator runs them unchanged.
 */
package io.pbft.replica.ledger;
