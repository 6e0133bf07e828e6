/** The commands with which several organizations found and govern a cluster, and the files that they exchange. */
package io.pbft.cli.governance;
