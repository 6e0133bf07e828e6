/** Measures services of the kind that users write: the registry example and two banks. */
package io.pbft.benchmarks.registry;
