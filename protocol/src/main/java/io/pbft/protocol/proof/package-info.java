/**
 * Internal: proofs that a node can check without trusting a single replica. They cover equivocation, era transitions
 * and event sequences.
 */
package io.pbft.protocol.proof;
