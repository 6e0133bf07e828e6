/**
 * Internal: the state store on LMDB, including rollback, installation of transferred states, scrubbing, refetch and
 * quarantine.
 */
package io.pbft.checkpoint.durable;
