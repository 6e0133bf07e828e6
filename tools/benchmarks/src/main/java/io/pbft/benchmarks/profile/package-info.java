/** Summarizes CPU use from flight recordings. */
package io.pbft.benchmarks.profile;
