/** The chaos trial, which injects a seeded series of faults into a cluster of real processes. */
package io.pbft.trials.chaos;
