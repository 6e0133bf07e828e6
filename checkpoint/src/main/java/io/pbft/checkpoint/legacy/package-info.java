/**
 * Reads and verifies the state files of releases 0.1.0 and 0.2.0. A replica converts such a file when it starts, and
 * tools read it unchanged. No current code writes this format. The package also has the mapping of long keys that
 * releases up to 0.3.0 used.
 */
package io.pbft.checkpoint.legacy;
