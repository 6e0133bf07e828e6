/** A program that {@code ClientOnlyTest} compiles and runs without {@code pbft-replica}. */
package io.pbft.examples.consumer;
