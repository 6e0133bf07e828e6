/**
 * Connects the core to storage, the network and the services, in both the server and the simulator. Not public API.
 *
 * <p>Four features have a part in the core and a part here:
 *
 * <ul>
 *   <li>Timers. The core tracks only the earliest deadline, and {@code Proposer} orders a batch for it if the cluster is
 *       idle. {@code TimerSchedule} stores the timers with the services' data, and {@code OperationRunner} has
 *       {@code DueTimers} fire them before the operations of a batch.
 *   <li>The batch budget. {@code OperationRunner} defers the calls beyond a client's share. In the core,
 *       {@code BatchDeferral} has them ordered again, and {@code ClientPacing} slows an expensive client down.
 *   <li>Confirmed outcomes. {@code BatchRunner} computes an outcome or applies a known one, and {@code ClientResponder}
 *       holds responses until their state is confirmed. In the core, {@code OutcomeLog} tracks the chain, and
 *       {@code OutcomeConfirmer} collects the votes for it.
 *   <li>Repairs. In the core, {@code RepairRules} defines the rules, and {@code RepairExecutor} computes the repaired state.
 *       {@code JournalContents} reads a journal. The server, the commands and the simulator share {@code RepairPlanner},
 *       {@code RepairAcceptance} and {@code RestorePlan}.
 * </ul>
 */
@NullMarked
package io.pbft.replica.driver;

import org.jspecify.annotations.NullMarked;
