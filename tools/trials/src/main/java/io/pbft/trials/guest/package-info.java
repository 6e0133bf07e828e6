/** Trials of unmodified servers that run as guests of a real cluster. */
package io.pbft.trials.guest;
