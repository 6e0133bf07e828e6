/** Internal: wrappers of the state that the tests of several modules share. */
package io.pbft.checkpoint.testing;
