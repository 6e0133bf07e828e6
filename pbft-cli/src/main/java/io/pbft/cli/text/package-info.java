/** Lossless handling of arguments and output in any locale, including binary data. */
package io.pbft.cli.text;
