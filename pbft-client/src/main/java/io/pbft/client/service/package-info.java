/** A typed client for application-defined services, which encodes operations and decodes results. */
package io.pbft.client.service;
