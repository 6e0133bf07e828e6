/**
 * Commands that run replicas and the ZooKeeper front end, and the management of their processes and JVM options.
 *
 * <p>{@code pbft up} and {@code pbft demo} start each replica as a separate process with the same JVM and jar. The replica's
 * standard input is a pipe from the parent, and the replica stops when that pipe closes, even if the parent was killed.
 * {@code pbft status} finds the loopback endpoints of local replicas through their {@code admin.json} files.
 * {@code pbft up --byzantine} runs only in a {@code TemporaryDirectory}, so it can neither corrupt nor delete an existing
 * cluster.
 */
package io.pbft.cli.run;
