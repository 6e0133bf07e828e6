/** Compares the CPU of guests with QEMU. */
package io.pbft.trials.guestcpu;
