/** Executes committed batches in order and serves clients with replies, unordered reads and event subscriptions. */
@NullMarked
package io.pbft.replica.core.execution;

import org.jspecify.annotations.NullMarked;
