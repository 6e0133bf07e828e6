/**
 * Replicated building blocks for services that are used through a front end: a clock that heartbeats advance, and
 * uploads of requests that exceed one operation. The stored bytes and the exception messages are replicated state.
 */
package io.pbft.replica.frontend;
