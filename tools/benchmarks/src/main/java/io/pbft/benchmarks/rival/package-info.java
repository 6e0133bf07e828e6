/** Servers and clients of the systems that pbft is compared with. Only the benchmarks depend on these classes. */
package io.pbft.benchmarks.rival;
