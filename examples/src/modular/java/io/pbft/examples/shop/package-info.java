/** An example application module that tests its service on simulated and real clusters. */
package io.pbft.examples.shop;
