/** Infrastructure shared by all commands: error reports, logging, input, output and signal handling. */
package io.pbft.cli.support;
