/** Proactive recovery: the agent that periodically gives one replica a new key and a clean data directory. */
package io.pbft.cli.recover;
