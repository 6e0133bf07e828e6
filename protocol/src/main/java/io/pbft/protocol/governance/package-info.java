/**
 * Governance by several organizations: the charter that lists them, the genesis that founds a cluster, and the
 * proposals that change it. See docs/explanation/governance.md.
 */
package io.pbft.protocol.governance;
