/** The commands that audit, read, follow and prune a ledger, and that create proofs from it. */
package io.pbft.cli.ledger;
