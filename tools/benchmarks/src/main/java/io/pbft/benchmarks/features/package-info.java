/** Times each feature through the interface that users call, at several sizes of the state. */
package io.pbft.benchmarks.features;
