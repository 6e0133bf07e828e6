/**
 * Runs unmodified riscv64 Linux servers on a cluster. The Java API of this module is internal. Its stored data and its
 * replicated results are covered by the compatibility guarantee.
 */
package io.pbft.guest;
