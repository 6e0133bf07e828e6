/** Renders a run as one HTML page with a space-time diagram, the verdict and a line of text for each event. */
package io.pbft.simulator.report;
