/**
 * Limits and tracks the calls of services. Not public API.
 *
 * <p>Every cost in this package decides which operations fail. The costs therefore belong to feature level 4, and a change
 * needs a new level. The constants in {@code Instrumenter}, {@code MeteredFrame} and {@code MeteredState} define these
 * costs. Formats, tables and events add their own.
 *
 * <h2>The four counts</h2>
 *
 * <p>Some work differs between replicas. For example, JDKs call a comparator a different number of times, and a
 * restarted replica must fill its caches. To keep such work from deciding whether an operation fails, {@code WorkMeter}
 * applies the step limit separately to an <i>exact count</i> and a <i>variable count</i>. The variable count receives:
 *
 * <ul>
 *   <li>callbacks from the JDK, Jackson or pbft, such as the lambdas of a stream, with everything that they call;
 *   <li>methods that read and then assign a field, put into a map that a field holds, or test a log level, with
 *       everything that they call;
 *   <li>the sizes of arrays, strings and copied collections, and those in {@code sized-calls.txt}.
 * </ul>
 *
 * <p>Variable work may exceed the depth limit by up to 100, so that filling a cache does not fail a deep call.
 *
 * <p>Both counts are kept once for the jar's code, and once for its <i>data</i>: the state, formats, tables and events.
 * If the data reaches the limit first, differences in the code's steps do not affect the outcome. The batch budget uses
 * the exact count of data, and for {@code AgreedCode} also most of the other three counts.
 *
 * <p>Replicas can still disagree if the variable count reaches the limit by itself. Even the exact count of the code
 * differs if the work depends on identity hash codes, or if a cache has a form that is not listed above. Colliding
 * records in a hash table vary the number of {@code equals} calls. That is harmless for a single loop over a list of
 * simple records from {@code exactJson}, whose decoding costs more.
 *
 * <h2>Separate limits</h2>
 *
 * <p>A class initializer has its own limit, which is at least the default. So do the {@code toString} methods that a
 * logger calls, because the log level differs between replicas. If a table's functions exceed their own limit for a
 * stored row, the call pays a quarter of its limit. Otherwise it pays their steps, except in background work.
 */
@NullMarked
package io.pbft.replica.host.limits;

import org.jspecify.annotations.NullMarked;
