/** Measures how much one Byzantine replica and its clients can delay a correct client, and searches for the worst attack. */
package io.pbft.simulator.attack;
