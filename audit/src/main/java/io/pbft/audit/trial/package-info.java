/** Tries a new jar on a copy of a cluster's state before the organizations activate it. */
package io.pbft.audit.trial;
