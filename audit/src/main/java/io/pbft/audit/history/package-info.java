/** Describes operations, results and keys for people who audit a ledger, a receipt or a proof. */
package io.pbft.audit.history;
