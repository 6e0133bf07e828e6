/** The observer, which follows a cluster without voting and serves its ledger over HTTP. */
package io.pbft.audit.observer;
