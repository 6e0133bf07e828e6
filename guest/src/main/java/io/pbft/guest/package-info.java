/**
 * Runs unmodified riscv64 Linux servers on a cluster. This module is experimental: its API, its stored data and the
 * behavior of its machine may change in any release.
 */
package io.pbft.guest;
