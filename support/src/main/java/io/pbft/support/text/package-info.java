/** Formats JSON, messages and untrusted data for scripts and terminals. */
package io.pbft.support.text;
