/** The bench command, which measures the throughput, latency and resource usage of a running cluster. */
package io.pbft.cli.bench;
