/** Micrometer integration that publishes client and replica metrics and traces in the application's registries. */
package io.pbft.micrometer;
