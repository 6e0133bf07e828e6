/** Shrinks a failing run to a small set of options that still reproduces the failure. */
package io.pbft.simulator.minimize;
