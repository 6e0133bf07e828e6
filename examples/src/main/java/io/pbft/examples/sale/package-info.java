/** A sale with private terms and named users. {@code examples/sale/build} packages the service and its client. */
package io.pbft.examples.sale;
