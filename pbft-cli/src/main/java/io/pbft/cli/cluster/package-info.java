/** The cluster directory and its keys and packs, the init and pack commands, and status collection. */
package io.pbft.cli.cluster;
