/** Commands that run the deterministic simulator and check replica traces against the protocol model. */
package io.pbft.cli.sim;
