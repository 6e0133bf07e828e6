package io.pbft.protocol.service;

/**
 * An operation that only reads the state of a typed service.
 *
 * @param <R> the type of the result
 */
public non-sealed interface Query<R> extends TypedOperation<R> {}
