package io.pbft.checkpoint.nodelog;

import io.pbft.crypto.Bytes;

/** Receives the keys that only one of two trees contains, each once. */
public interface KeyChangeListener {
    void onKeyAdded(Bytes key);

    void onKeyRemoved(Bytes key);
}
