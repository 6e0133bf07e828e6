/** Byzantine behaviours, which alter the traffic of an otherwise correct replica or client. */
package io.pbft.simulator.byzantine;
