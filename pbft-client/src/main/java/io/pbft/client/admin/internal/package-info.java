/** The implementation that {@link io.pbft.client.admin.AdminClient} shares with the command line. It is not API. */
package io.pbft.client.admin.internal;
