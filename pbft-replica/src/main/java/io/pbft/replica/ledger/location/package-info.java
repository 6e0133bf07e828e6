/** Internal: opens a copy of the ledger in a directory, on a web server or in an S3 bucket. */
package io.pbft.replica.ledger.location;
