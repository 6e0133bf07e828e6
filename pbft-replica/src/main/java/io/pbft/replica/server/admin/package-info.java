/** A replica's HTTP admin endpoint, status page and Prometheus metrics. Not public API. */
package io.pbft.replica.server.admin;
