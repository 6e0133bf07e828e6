/** Spring Boot auto-configuration for a client and an embedded replica. */
package io.pbft.spring;
