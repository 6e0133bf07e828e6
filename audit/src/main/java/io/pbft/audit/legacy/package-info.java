/** Frozen output formats that the scripts of earlier releases match. */
package io.pbft.audit.legacy;
