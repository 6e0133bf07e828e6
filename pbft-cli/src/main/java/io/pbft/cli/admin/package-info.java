/**
 * Commands that administer a cluster: membership, clients, keys, parameters, timers and upgrades.
 *
 * <p>A command that changes the cluster extends {@code AdminCommand}. It builds a list of actions and passes it to an {@link
 * io.pbft.cli.governance.Authority}, which is the {@code AdministratorAuthority} unless the cluster has a charter. {@code
 * ChangeResults} turns the outcome into text and JSON.
 */
package io.pbft.cli.admin;
