/** The content of an outcome, and the responses that wait for its confirmation. */
package io.pbft.replica.outcome;
