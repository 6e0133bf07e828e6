/** Generates Compose files and Kubernetes manifests from the templates in this package's resources. */
package io.pbft.cli.container;
