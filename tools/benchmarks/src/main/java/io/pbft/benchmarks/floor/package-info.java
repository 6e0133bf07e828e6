/** An unreplicated baseline service, which shows the costs that are unrelated to the agreement protocol. */
package io.pbft.benchmarks.floor;
