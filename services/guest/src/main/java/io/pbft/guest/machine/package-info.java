/**
 * The guest service as a state machine. The replicated state contains a snapshot of each guest and a log of the steps
 * since then. The running guest is only a cache of the two.
 */
package io.pbft.guest.machine;
