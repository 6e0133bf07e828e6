/**
 * A deterministic Linux kernel for one riscv64 process with many threads. {@link io.pbft.guest.linux.Guest} is the entry point.
 *
 * <p>The kernel uses no clock, thread, file or socket of the host, and never iterates in hash order. All of its state is plain
 * data that can be stored between two runs.
 */
package io.pbft.guest.linux;
