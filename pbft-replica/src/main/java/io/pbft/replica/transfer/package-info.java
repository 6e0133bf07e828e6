/** State transfer: fetches, serves and refetches the state of certified checkpoints. Not public API. */
package io.pbft.replica.transfer;
