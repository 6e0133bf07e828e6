/** The status, doctor and inspect commands, which report on the health of a cluster and its replicas. */
package io.pbft.cli.diagnose;
