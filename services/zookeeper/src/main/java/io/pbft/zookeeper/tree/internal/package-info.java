/** Stores and changes the nodes and sessions of the tree. Its encodings and error messages are replicated. Not public API. */
@NullMarked
package io.pbft.zookeeper.tree.internal;

import org.jspecify.annotations.NullMarked;
