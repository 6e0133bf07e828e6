/** The commands that access a service without its code: {@code call}, {@code gateway} and {@code service openapi}. */
package io.pbft.cli.gateway;
