/** Infrastructure shared by all commands: exit codes, errors, logging, input, output and signal handling. */
package io.pbft.cli.support;
