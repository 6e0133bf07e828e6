/** Tests the container image and the generated manifests without a container engine or a kubelet. */
package io.pbft.trials.containers;
