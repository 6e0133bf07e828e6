/** The demo and failover commands, which inject faults into a local cluster and check the results. */
package io.pbft.cli.demo;
