/** Internal: a front end's in-memory copy of the tree, and the reader of the log that keeps it current. */
package io.pbft.zookeeper.mirror;
