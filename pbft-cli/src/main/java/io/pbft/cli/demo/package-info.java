/** Support for {@code pbft demo}, which injects faults into a local cluster and checks every result. */
package io.pbft.cli.demo;
