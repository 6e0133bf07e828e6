/** Measures how attacks affect correct clients ({@code tools/benchmarks/run attack}). */
package io.pbft.benchmarks.attack;
