package io.pbft.zookeeper.tree;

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
        if (!may(perms, acl)) {
            throw new TreeError(Errors.NO_AUTH);
        }
    }

    /** Returns whether the ACL grants the caller at least one of {@code perms}. */
    public boolean may(int perms, List<Acl> acl) {
        if (acl.isEmpty()) {
            return true;
        }
        for (Acl entry : acl) {
            if ((entry.perms() & perms) != 0 && isMeant(entry.id())) {
                return true;
            }
        }
        return false;
    }

    private boolean isMeant(Id whom) {
        if (whom.equals(Id.ANYONE)) {
            return true;
        }
        if (whom.scheme().equals(Id.PBFT)) {
            return whom.id().equals(Integer.toString(client));
        }
        for (Id own : ids) {
            if (own.scheme().equals(whom.scheme())
                    && (whom.scheme().equals(Id.IP) ? IpRange.contains(whom.id(), own.id()) : own.equals(whom))) {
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
    List<Acl> complete(List<Acl> asked) {
        if (asked.equals(Acl.OPEN)) {
            return Acl.OPEN;
        }
        List<Acl> complete = new ArrayList<>();
        for (Acl entry : asked.stream().distinct().toList()) {
            if (entry.id().scheme().equals(Id.AUTH)) {
                List<Acl> own = ids.stream()
                        .filter(id -> !id.scheme().equals(Id.IP))
                        .map(id -> new Acl(entry.perms(), id))
                        .toList();
                require(!own.isEmpty());
                complete.addAll(own);
            } else {
                require(canBeMeant(entry.id()));
                complete.add(entry);
            }
        }
        require(!complete.isEmpty());
        return List.copyOf(complete);
    }

    private static boolean canBeMeant(Id whom) {
        return switch (whom.scheme()) {
            case Id.WORLD -> whom.equals(Id.ANYONE);
            case Id.DIGEST -> whom.id().split(":", -1).length == 2;
            case Id.IP -> IpRange.isValid(whom.id());
            case Id.PBFT -> whom.id().matches("0|[1-9][0-9]{0,4}");
            default -> false;
        };
    }

    private static void require(boolean valid) {
        if (!valid) {
            throw new TreeError(Errors.INVALID_ACL);
        }
    }
}
