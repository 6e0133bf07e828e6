/** The deterministic environment of a run: virtual time, keyed randomness, the network, disks and the trace. */
package io.pbft.simulator.world;
