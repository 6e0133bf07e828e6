package io.pbft.zookeeper.core;

import io.pbft.zookeeper.mirror.TreeMirror;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Write;
import io.pbft.zookeeper.tree.internal.Node;
import io.pbft.zookeeper.tree.internal.TreeEvent;
import io.pbft.zookeeper.tree.internal.WriteOutcome;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeMap;

/** Applies events to the mirror and triggers the watches that they affect. Not thread-safe. */
final class WatchNotifier {
    /** ZooKeeper's watch event types. */
    static final int CREATED = 1;

    static final int DELETED = 2;
    static final int DATA_CHANGED = 3;
    static final int CHILDREN_CHANGED = 4;

    /** Sends a watch event to each of the connections to which the ACL grants READ permission. */
    interface Notifier {
        void send(SortedSet<Long> connections, int type, String path, List<Acl> acl);
    }

    private final Watches watches;
    private final Notifier notifier;

    WatchNotifier(Watches watches, Notifier notifier) {
        this.watches = watches;
        this.notifier = notifier;
    }

    /** Applies an event. Notifications about a deleted node are authorized by the ACL that it had before the event. */
    void apply(TreeEvent event, TreeMirror mirror) {
        TreeMap<String, List<Acl>> former = new TreeMap<>();
        for (WriteOutcome outcome : event.outcomes()) {
            mirror.find(outcome.path()).ifPresent(node -> former.put(outcome.path(), node.acl()));
        }
        mirror.apply(event);
        for (WriteOutcome outcome : event.outcomes()) {
            String path = outcome.path();
            List<Acl> acl = mirror.find(path).map(Node::acl).orElse(former.getOrDefault(path, List.of()));
            if (outcome.isSuccess(Write.CREATE) || outcome.isSuccess(Write.CREATE_2)) {
                notifier.send(watches.triggerDataChanged(path), CREATED, path, acl);
                notifyParentWatchers(path, mirror);
            } else if (outcome.isSuccess(Write.SET_DATA)) {
                notifier.send(watches.triggerDataChanged(path), DATA_CHANGED, path, acl);
            } else if (outcome.isSuccess(Write.DELETE)) {
                notifier.send(watches.triggerDeleted(path), DELETED, path, acl);
                notifyParentWatchers(path, mirror);
            }
        }
    }

    private void notifyParentWatchers(String path, TreeMirror mirror) {
        String parent = path.substring(0, Math.max(1, path.lastIndexOf('/')));
        Optional<Node> node = mirror.find(parent);
        notifier.send(
                watches.triggerChildrenChanged(parent),
                CHILDREN_CHANGED,
                parent,
                node.map(Node::acl).orElse(List.of()));
    }
}
