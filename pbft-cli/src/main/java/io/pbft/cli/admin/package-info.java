/** Support for the administrative commands: pending membership changes and keys generated on their own machines. */
package io.pbft.cli.admin;
