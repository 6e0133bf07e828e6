/** Internal: the part of the deterministic client protocol that confirms events and delivers them to subscribers. */
package io.pbft.client.core.events;
