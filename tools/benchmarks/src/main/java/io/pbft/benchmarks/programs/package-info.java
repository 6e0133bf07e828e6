/** Installs outside programs for trials into the user's cache directory, and launches etcd. Needs no root access. */
package io.pbft.benchmarks.programs;
