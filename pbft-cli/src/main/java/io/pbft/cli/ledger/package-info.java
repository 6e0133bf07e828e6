/** The commands that audit, read and prune a ledger, and that create proofs from it. */
package io.pbft.cli.ledger;
