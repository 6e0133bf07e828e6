/** Commands that run replicas and the ZooKeeper front end, and the management of their processes and JVM options. */
package io.pbft.cli.run;
