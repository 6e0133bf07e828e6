/** What people type and read, byte for byte: words of the command line, whatever the locale, and data that is no text. */
package io.pbft.cli.text;
