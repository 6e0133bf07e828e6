/** Internal: the documents with which the threshold repairs a stopped cluster. See docs/explanation/repair.md. */
package io.pbft.protocol.repair;
