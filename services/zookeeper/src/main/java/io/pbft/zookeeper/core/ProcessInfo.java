package io.pbft.zookeeper.core;

import java.util.function.LongSupplier;

/**
 * Facts about the hosting process that four-letter words report.
 *
 * @param port the port on which the front end listens
 * @param wallMillis the current time in milliseconds since 1970
 * @param openFiles counts the open file descriptors, which is slow if there are many; -1 if the platform has no such count
 * @param maxFiles the file descriptor limit, or -1
 */
public record ProcessInfo(int port, long wallMillis, long uptimeMillis, LongSupplier openFiles, long maxFiles) {}
