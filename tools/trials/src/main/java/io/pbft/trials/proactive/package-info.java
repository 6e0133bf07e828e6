/** Measures proactive recovery on real processes under load. */
package io.pbft.trials.proactive;
