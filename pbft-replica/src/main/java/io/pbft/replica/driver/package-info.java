/** Connects the core to storage, the network and the services, in both the server and the simulator. Not public API. */
@NullMarked
package io.pbft.replica.driver;

import org.jspecify.annotations.NullMarked;
