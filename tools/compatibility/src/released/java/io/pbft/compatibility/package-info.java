/** An application written against the first release, which must keep compiling and running unchanged. */
package io.pbft.compatibility;
