/** Searches a service's jar for non-determinism before a cluster runs it. */
package io.pbft.audit.determinism;
