/** Load generation and resource measurement for {@code pbft bench} and the {@code benchmarks} module. */
package io.pbft.cli.load;
