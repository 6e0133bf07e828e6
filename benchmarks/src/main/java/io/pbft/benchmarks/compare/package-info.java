/** Runs services in turn under the same load and reports what came out: see {@code docs/explanation/performance.md}. */
package io.pbft.benchmarks.compare;
