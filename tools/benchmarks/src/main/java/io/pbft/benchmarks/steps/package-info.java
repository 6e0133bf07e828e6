/** Compares the steps that replicas charge with the CPU time that they spend. */
package io.pbft.benchmarks.steps;
