/** The threads, event loop and logging of a running replica, and the switch between eras. Not public API. */
package io.pbft.replica.server.runtime;
