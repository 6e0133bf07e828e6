/**
 * Internal: access to LMDB. Loads the native library, manages environments, validates pages before LMDB reads them, and
 * salvages records from corrupt files.
 */
package io.pbft.checkpoint.lmdb;
