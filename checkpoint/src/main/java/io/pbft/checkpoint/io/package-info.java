/**
 * Internal: file system helpers for the journal and the state store, such as directory locks, direct I/O and
 * uninterruptible files.
 */
package io.pbft.checkpoint.io;
