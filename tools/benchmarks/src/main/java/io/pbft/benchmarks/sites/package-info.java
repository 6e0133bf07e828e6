/**
 * Emulates distant sites on one Linux machine. {@link io.pbft.benchmarks.sites.Sites} is the entry point. It requires
 * root, iproute2 and util-linux, but not the kernel's netem.
 */
package io.pbft.benchmarks.sites;
