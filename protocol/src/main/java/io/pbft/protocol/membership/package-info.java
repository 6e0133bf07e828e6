/**
 * Internal: cluster membership and administration. Contains the rules for a valid configuration, the operations and
 * results that administrators use, and the signed changes and plans that they approve.
 */
package io.pbft.protocol.membership;
