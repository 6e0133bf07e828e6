/** Verifies, replays and prunes a copy of a ledger, and authenticates to the server that stores it. */
package io.pbft.audit.ledger;
