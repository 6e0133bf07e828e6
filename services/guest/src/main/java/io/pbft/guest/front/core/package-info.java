/** The forwarder's logic, as a deterministic function from inputs to effects. */
package io.pbft.guest.front.core;
