/**
 * The commands with which several organizations found and govern a cluster, and the files that they exchange.
 *
 * <p>This package also defines the path of every administrative command, with or without a charter. A {@link
 * io.pbft.cli.governance.ChangeCommand} builds actions, and an {@link io.pbft.cli.governance.Authority} reviews and submits them.
 */
package io.pbft.cli.governance;
