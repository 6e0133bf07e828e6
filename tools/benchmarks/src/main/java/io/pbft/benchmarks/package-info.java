/** Benchmarks: {@code tools/benchmarks/run --help}. */
package io.pbft.benchmarks;
