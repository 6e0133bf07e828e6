/** Reads, rewrites and hashes the class files of a jar. Not public API. */
@NullMarked
package io.pbft.replica.host.bytecode;

import org.jspecify.annotations.NullMarked;
