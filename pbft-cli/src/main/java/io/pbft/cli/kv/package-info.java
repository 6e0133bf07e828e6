/** Commands that read, write and watch keys in the key-value service. */
package io.pbft.cli.kv;
