/** The client API: {@link io.pbft.client.PbftClient}, its configuration, exceptions, subscriptions and receipts. */
package io.pbft.client;
