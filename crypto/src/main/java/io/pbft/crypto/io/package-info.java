/** Internal: file operations. They are in the lowest module because key files need them too. */
package io.pbft.crypto.io;
