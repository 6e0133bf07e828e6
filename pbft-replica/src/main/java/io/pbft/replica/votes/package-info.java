/**
 * Records whether the votes of a replica's peers arrive and match its own. Only diagnostics use these records.
 *
 * <p>{@code PeerVotes} makes the comparison. In the doctor, {@code Margin} and {@code StopCheck} judge the reports of all
 * replicas.
 */
package io.pbft.replica.votes;
