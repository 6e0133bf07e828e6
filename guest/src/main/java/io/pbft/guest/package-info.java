/** Experimental: unmodified Linux servers on a pbft cluster. */
package io.pbft.guest;
