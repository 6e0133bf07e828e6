/** Loads the service jars that a user names with {@code --service}. */
package io.pbft.support.jar;
