package io.pbft.zookeeper.tree.internal;

import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Id;
import java.util.ArrayList;
import java.util.List;

/**
 * The identities behind a request, against which ACLs are checked.
 *
 * @param ids the identities that the front end reports for the connection: {@code ip}, and {@code digest} after {@code
 *     addauth}
 * @param client the front end's client ID in the cluster
 */
public record Caller(List<Id> ids, int client) {
    /** @throws TreeError if the ACL grants the caller none of {@code perms} */
    public void require(int perms, List<Acl> acl) {
        if (!hasPermission(perms, acl)) {
            throw new TreeError(Errors.NO_AUTH);
        }
    }

    /** Returns whether the ACL grants the caller at least one of {@code perms}. */
    public boolean hasPermission(int perms, List<Acl> acl) {
        if (acl.isEmpty()) {
            return true;
        }
        for (Acl entry : acl) {
            if ((entry.perms() & perms) != 0 && matches(entry.id())) {
                return true;
            }
        }
        return false;
    }

    private boolean matches(Id target) {
        if (target.equals(Id.ANYONE)) {
            return true;
        }
        if (target.scheme().equals(Id.PBFT)) {
            return target.id().equals(Integer.toString(client));
        }
        for (Id own : ids) {
            if (own.scheme().equals(target.scheme())
                    && (target.scheme().equals(Id.IP) ? IpRange.contains(target.id(), own.id()) : own.equals(target))) {
                return true;
            }
        }
        return false;
    }

    /**
     * Returns the ACL to store. Duplicates are removed, and {@code auth} entries expand to the caller's identities.
     *
     * @throws TreeError if the ACL is empty or contains an unknown scheme or a malformed ID
     */
    List<Acl> resolveAcl(List<Acl> requested) {
        if (requested.equals(Acl.OPEN)) {
            return Acl.OPEN;
        }
        List<Acl> complete = new ArrayList<>();
        for (Acl entry : requested.stream().distinct().toList()) {
            if (entry.id().scheme().equals(Id.AUTH)) {
                List<Acl> own = ids.stream()
                        .filter(id -> !id.scheme().equals(Id.IP))
                        .map(id -> new Acl(entry.perms(), id))
                        .toList();
                require(!own.isEmpty());
                complete.addAll(own);
            } else {
                require(isValid(entry.id()));
                complete.add(entry);
            }
        }
        require(!complete.isEmpty());
        return List.copyOf(complete);
    }

    private static boolean isValid(Id target) {
        return switch (target.scheme()) {
            case Id.WORLD -> target.equals(Id.ANYONE);
            case Id.DIGEST -> target.id().split(":", -1).length == 2;
            case Id.IP -> IpRange.isValid(target.id());
            case Id.PBFT -> target.id().matches("0|[1-9][0-9]{0,4}");
            default -> false;
        };
    }

    private static void require(boolean valid) {
        if (!valid) {
            throw new TreeError(Errors.INVALID_ACL);
        }
    }
}
