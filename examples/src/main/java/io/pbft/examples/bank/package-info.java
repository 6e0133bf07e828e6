/** The tutorial's {@linkplain io.pbft.examples.bank.BankService bank}, and programs that run its replicas and a client. */
package io.pbft.examples.bank;
