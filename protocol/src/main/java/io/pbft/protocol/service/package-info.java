/**
 * Service definitions that a state machine and its clients share: the operation and result types and their encodings.
 */
package io.pbft.protocol.service;
