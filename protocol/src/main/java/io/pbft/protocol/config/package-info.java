/** Internal: the parser, writer and validation rules of {@code cluster.json}. */
package io.pbft.protocol.config;
