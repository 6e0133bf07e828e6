/** Internal: bounds-checked reading and writing of binary fields, and the formatting of network addresses. */
package io.pbft.protocol.wire;
