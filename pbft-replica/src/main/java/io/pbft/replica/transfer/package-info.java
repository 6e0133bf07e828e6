/** State transfer: fetches, serves and repairs the state of certified checkpoints. Not public API. */
package io.pbft.replica.transfer;
