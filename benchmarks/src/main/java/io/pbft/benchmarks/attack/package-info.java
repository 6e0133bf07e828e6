/** Measures how attacks affect correct clients ({@code benchmarks/run attack}). */
package io.pbft.benchmarks.attack;
