/** Measures the registry example and two banks, which resemble the services that users write. */
package io.pbft.benchmarks.registry;
