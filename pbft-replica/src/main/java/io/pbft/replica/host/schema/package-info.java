/** Stores the types of a service's rows and timers, and checks a new version against them. Not public API. */
package io.pbft.replica.host.schema;
