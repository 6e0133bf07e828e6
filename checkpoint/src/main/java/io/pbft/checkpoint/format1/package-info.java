/**
 * Reads and verifies the state files of releases 0.1.0 and 0.2.0. A replica converts such a file when it starts, and
 * tools read it unchanged. No current code writes this format.
 */
package io.pbft.checkpoint.format1;
