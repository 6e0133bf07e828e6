/**
 * Administration and governance: the registry of clients and administrators, the proposals of a charter, the plans of a
 * reconfiguration and the rules of repairs and successors. This data is replicated state, so its behavior and encoding
 * must be identical on all replicas.
 *
 * <p>Within the core, only {@code execution} and {@code Replica} use this package. All other code reads the registry
 * through {@link io.pbft.replica.core.replicated.RegistryView}.
 *
 * <p>A change under a charter is a {@code Proposal} with a list of {@code Action}s. It takes this path:
 *
 * <ol>
 *   <li>A command builds the actions. With {@code --propose}, its {@code ProposalAuthority} writes them to a file.
 *   <li>Each organization reads the {@code ProposalReview}, which is derived from the bytes to sign, and signs them with its
 *       approval key. No replica takes part.
 *   <li>An operator submits the proposal and its approvals as an ordinary request, after {@code Proposals} has checked that
 *       the change would not stall the cluster. {@code ApprovalVerifier} checks the signatures.
 *   <li>{@code Execution} passes the operation to the {@code Registry}. There, {@code ProposalExecutor} checks the signers
 *       against the {@code Charter}, and rejects an expired, stale or repeated proposal.
 *   <li>{@code ClientActions} applies a change of clients, which takes effect with the next batch. A change of a service or
 *       setting becomes an {@code ApprovedChange} for the driver, because the core cannot access the services or their data.
 *   <li>A change of members or parameters becomes a {@code Plan}, which {@code NextEra} derives. Once any new replicas have
 *       copied the state, {@code ReconfigurationState} schedules the era boundary, at which {@code ReplicaServer} starts the
 *       next era.
 * </ol>
 *
 * <p>Without a charter, administrators sign the same kinds of changes directly, and {@code AdminRules} checks them. The
 * two validators must stay separate, because they reach different verdicts and ledgers record those.
 */
@NullMarked
package io.pbft.replica.core.admin;

import org.jspecify.annotations.NullMarked;
