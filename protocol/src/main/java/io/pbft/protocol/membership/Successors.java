package io.pbft.protocol.membership;

import io.pbft.crypto.Digest;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Leads from the administrators that somebody knows to later ones, by the {@link Succession}s that one replica shows.
 *
 * <p>Those who are known may be further on than their number says. Then the first that are shown led to them, and may be signed
 * with keys that nobody remembers. Which ones these are no single key tells, since an administrator may return to an earlier one.
 * So all are gone through in order, and what those of then did not approve is passed over. Wherever the keys shown last are the
 * known ones, for every administrator that was shown, those who are known are in force, whatever was passed over before.
 *
 * <p>NOT thread-safe.
 */
public final class Successors {
    private final Digest clusterId;
    private final SignatureScheme scheme;
    private final Deque<Succession> shown = new ArrayDeque<>();
    private Administrators known;
    private Administrators now;

    /** For each place the number that was signed with the change shown last. */
    private final TreeMap<Integer, Long> numbers = new TreeMap<>();

    /** Places of administrators whose key, as it was shown last, is not the known one. */
    private final TreeSet<Integer> others = new TreeSet<>();

    public Successors(ClusterConfig known, List<Succession> shown, SignatureScheme scheme) {
        this.clusterId = known.clusterId();
        this.scheme = scheme;
        this.known = known.administrators();
        this.now = this.known;
        for (Succession one : shown) {
            if (one.number() > this.known.configuration()) {
                this.shown.add(one);
            }
        }
    }

    public Administrators now() {
        return now;
    }

    /** Those of now are proven to have been in force: what follows is judged by them alone. */
    public void trustThose() {
        known = now;
        others.clear();
    }

    /** Goes on to those who approve, or to the last. */
    public void seek(List<Change.Approval> approvals) {
        boolean more = true;
        while (more && !now.approve(approvals)) {
            more = advance();
        }
    }

    /** Goes on to the next ones; false where nothing that is shown leads there. */
    private boolean advance() {
        while (!shown.isEmpty()) {
            Succession one = shown.remove();
            boolean approved = now.approve(one.change().approvals());
            if (!one.isOf(known) || !isLater(one) || (approved && !one.change().isSigned(clusterId, scheme))) {
                // An honest replica shows none like this, nor one twice. Whoever does so has one signature verified.
                shown.clear();
                return false;
            }
            if (approved) {
                now = one.after(now);
            }
            if (one.key().equals(known.keys().get(one.place()))) {
                others.remove(one.place());
            } else {
                others.add(one.place());
            }
            if (others.isEmpty()) {
                now = new Administrators(known.needed(), known.keys(), now.configuration());
            }
            if (approved) {
                return true;
            }
        }
        return false;
    }

    /** Whether the numbers of this administrator's changes rise, as they do in the order in which they were made. */
    private boolean isLater(Succession one) {
        long number = one.change().change().next().number();
        Long before = numbers.put(one.place(), number);
        return before == null || number > before;
    }
}
