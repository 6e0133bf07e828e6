/** Tests a rolling upgrade of real replica processes under client load. */
package io.pbft.compatibility.trial;
