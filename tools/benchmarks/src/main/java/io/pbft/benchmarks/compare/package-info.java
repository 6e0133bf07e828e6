/** Compares services under the same load and generates a report. See {@code docs/explanation/performance.md}. */
package io.pbft.benchmarks.compare;
