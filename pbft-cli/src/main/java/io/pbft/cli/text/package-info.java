/** Lossless handling of arguments and output in any locale, including binary data, and escaping for terminals. */
package io.pbft.cli.text;
