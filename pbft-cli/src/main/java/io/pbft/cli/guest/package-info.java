/** The experimental {@code guest} commands, which run unmodified Linux servers on a cluster. */
package io.pbft.cli.guest;
