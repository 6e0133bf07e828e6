/** Converts a tar file of a root file system into the chunks that a cluster stores, and reads files from them. */
package io.pbft.guest.image;
