/**
 * An example of a custom replicated service: its operations ({@link io.pbft.examples.bank.BankOperation}), its state
 * machine ({@link io.pbft.examples.bank.BankLedger}), and programs that run the replicas and a client.
 */
package io.pbft.examples.bank;
