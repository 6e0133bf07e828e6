/** The backup, restore, export, import and verify commands, and their input formats. */
package io.pbft.cli.backup;
