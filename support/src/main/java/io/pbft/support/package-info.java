/** The failures that the command, the gateway and the audit report to a user, and their exit codes. */
package io.pbft.support;
