/** Measures a writer beside a client that sends expensive calls. */
package io.pbft.benchmarks.fairness;
