/** Administers a running cluster: its clients, their permissions, its members and the versions of its services. */
package io.pbft.client.admin;
