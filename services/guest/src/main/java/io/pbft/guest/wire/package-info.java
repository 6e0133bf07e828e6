/** The requests and results of the guest service, and their encoding. */
package io.pbft.guest.wire;
