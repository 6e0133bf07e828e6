/** Internal: stores the files of a ledger on disk or in memory, without interpreting them. */
package io.pbft.replica.ledger.files;
