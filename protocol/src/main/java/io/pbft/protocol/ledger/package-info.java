/**
 * Internal: the commitment to a cluster's history. See docs/explanation/ledger.md. Messages refer to these types, so
 * this package does not use messages.
 */
package io.pbft.protocol.ledger;
