/** Checkers that observe a run and report violations of safety and liveness properties. */
package io.pbft.simulator.check;
