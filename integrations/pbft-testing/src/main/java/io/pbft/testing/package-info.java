/**
 * Test support for applications: an in-memory state, and an in-process cluster whose replicas can be stopped, paused,
 * partitioned or made Byzantine.
 */
package io.pbft.testing;
