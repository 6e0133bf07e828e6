/**
 * Defines, generates and runs deterministic simulations. {@link io.pbft.simulator.SimOptions} describes a run, {@link
 * io.pbft.simulator.Simulation} executes it, and {@link io.pbft.simulator.Campaign} runs a range of seeds.
 */
package io.pbft.simulator;
