/** An asset registry that several organizations share. {@code examples/registry/build} packages it as a pinned jar. */
package io.pbft.examples.registry;
