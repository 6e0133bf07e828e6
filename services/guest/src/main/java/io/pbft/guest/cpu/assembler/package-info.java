/** Generates small RISC-V programs, so that tests and benchmarks need no cross-compiler. */
package io.pbft.guest.cpu.assembler;
