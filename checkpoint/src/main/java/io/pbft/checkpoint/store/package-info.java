/**
 * Internal: the state store interface, the limits and checkpoint retention policy that all stores share, and an in-
 * memory implementation.
 */
package io.pbft.checkpoint.store;
