package io.pbft.protocol.service;

/**
 * An operation that may change the state of a typed service.
 *
 * @param <R> the type of the result
 */
public non-sealed interface Command<R> extends TypedOperation<R> {}
