/** The clients of the guest service: one that manages guests, and a forwarder for their TCP connections. */
package io.pbft.guest.front;
