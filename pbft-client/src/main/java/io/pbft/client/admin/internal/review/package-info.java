/**
 * Finds the risks of administrative changes.
 *
 * <p>{@link io.pbft.client.admin.internal.review.Review} is a pure function of the actions
 * and a {@link io.pbft.client.admin.internal.review.ClusterSnapshot}, so the commands, the review of a proposal and {@code
 * AdminClient} report the same risks. The snapshot comes from the running cluster, or from the files of an offline reviewer.
 */
package io.pbft.client.admin.internal.review;
