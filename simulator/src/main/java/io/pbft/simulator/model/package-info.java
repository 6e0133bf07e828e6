/**
 * The model of the protocol ({@code spec/Pbft.tla}) as a checker: what a run did, as the model's actions, is held against the
 * model's rules. {@code docs/contributing/model.md} explains both.
 */
package io.pbft.simulator.model;
