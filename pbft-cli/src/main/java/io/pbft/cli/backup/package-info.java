/** Input and offline verification for the backup, restore, export, import and verify commands. */
package io.pbft.cli.backup;
