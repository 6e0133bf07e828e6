/**
 * A deterministic user-mode RV64IMAFDC CPU and its paged memory. Results depend only on the registers, the memory and the
 * budget, never on which pages are loaded or which code is translated.
 */
package io.pbft.guest.cpu;
