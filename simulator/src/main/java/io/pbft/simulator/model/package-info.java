/**
 * Checks runs against the protocol model ({@code spec/Pbft.tla}) by translating replica activity into the model's
 * actions. See {@code docs/contributing/model.md}.
 */
package io.pbft.simulator.model;
