/** The storage of the layer for client timers. Not public API. */
package io.pbft.replica.timer;
