/**
 * The demo and failover commands, which inject faults into a local cluster and check the results.
 *
 * <p>Each worker of the demo writes its own keys and predicts the exact reply. All workers also increment a shared counter,
 * which reveals any lost or duplicated operation.
 *
 * <p>The first primary equivocates and forges replies. The demo waits until the clients have counted outvoted replies, a
 * correct replica has stored evidence, and the view has changed. {@code Misbehavior} fails a check for each missing
 * observation. The Byzantine replica is then killed and restarted as a correct one before the new primary is killed, so at
 * most one replica is faulty at a time.
 */
package io.pbft.cli.demo;
