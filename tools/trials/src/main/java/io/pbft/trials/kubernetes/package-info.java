/** Runs a Kubernetes control plane on loopback for trials. */
package io.pbft.trials.kubernetes;
