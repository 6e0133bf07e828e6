/** Stores timers in the replicated state and lets administrators list and cancel them. Not public API. */
package io.pbft.replica.host.timer;
