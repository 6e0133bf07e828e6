/** Runs guests without replication, and compares the guest kernel with Linux. */
package io.pbft.trials.kernel;
