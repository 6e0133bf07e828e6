/** The votes with which replicas confirm the outcomes of batches. */
package io.pbft.replica.core.outcome;
