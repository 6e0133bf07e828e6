/** Commands that administer a cluster: membership, clients, keys, parameters, timers and upgrades. */
package io.pbft.cli.admin;
