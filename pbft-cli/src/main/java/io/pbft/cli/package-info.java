/** The {@code pbft} executable: its entry point and root command. Subpackages implement the commands. */
package io.pbft.cli;
