package io.pbft.zookeeper.tree;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireReader;

/** Stores the parts of a large write in the state until all of them have arrived. Not thread-safe. */
final class Upload {
    static final int PARTS_MAX = 8;

    private final Draft draft;
    private final long speaker;

    Upload(Draft draft, long speaker) {
        this.draft = draft;
        this.speaker = speaker;
    }

    void add(TreeRequest.Part part) {
        draft.put(Keys.upload(speaker, part.part()), part.content());
    }

    /** Decodes the complete write and deletes its parts. */
    TreeRequest.SessionWrite end(int parts) {
        Bytes whole = Bytes.EMPTY;
        for (int part = 0; part < parts; part++) {
            whole = whole.concat(draft.get(Keys.upload(speaker, part))
                    .orElseThrow(() -> new IllegalArgumentException("a part of this write has not come")));
        }
        discard();
        if (whole.size() > TreeRequest.LARGE_BYTES_MAX) {
            throw new IllegalArgumentException(
                    "a write has at most " + TreeRequest.LARGE_BYTES_MAX + " bytes, not " + whole.size());
        }
        WireReader in = new WireReader(whole);
        TreeRequest.SessionWrite write = TreeCodec.sessionWrite(in);
        in.end();
        return write;
    }

    void discard() {
        for (int part = 0; part < PARTS_MAX; part++) {
            if (draft.get(Keys.upload(speaker, part)).isPresent()) {
                draft.delete(Keys.upload(speaker, part));
            }
        }
    }
}
