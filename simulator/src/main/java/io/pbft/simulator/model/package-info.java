/**
 * Checks runs against the protocol model ({@code spec/Pbft.tla}) by translating replica activity into the model's
 * actions. See {@code spec/model.md}.
 */
package io.pbft.simulator.model;
