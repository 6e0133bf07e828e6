/**
 * The state machine API. Applications implement {@link io.pbft.replica.StateMachine}. The internal types in this package
 * remain here because released signatures name them.
 */
package io.pbft.replica;
