package io.pbft.protocol.service;

/**
 * An operation of a typed service. It is a record, which travels in {@link Format#exactJson} with its simple name in the
 * field {@code "type"}. Its constructor may throw a {@link Rejection}.
 *
 * @param <R> the type of the result. Use {@code Optional} if it may be absent, and {@code Void} if there is none
 */
public sealed interface TypedOperation<R> permits Command, Query {}
