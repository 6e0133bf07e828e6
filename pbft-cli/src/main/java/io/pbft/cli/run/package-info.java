/** Support for running replicas as local processes. */
package io.pbft.cli.run;
