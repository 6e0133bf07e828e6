/** Conformance trials with outside programs: {@code tools/trials/run --help}. */
package io.pbft.trials;
