package io.pbft.etcd.rpc;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.net.URI;
import java.util.List;
import java.util.Locale;

/**
 * The front ends that appear as etcd's members. Clients replace their endpoints with this list and trust every front end
 * in it, so the operator configures it. IDs and the leader follow from the URLs, so all front ends with the same list
 * report the same values.
 *
 * @param urls the URLs of all members, including this front end, or an empty list if it is the only member
 */
public record Members(List<URI> urls) {
    record Member(long id, String name, List<String> peerUrls, List<String> clientUrls) {}

    public Members {
        urls = urls.stream().distinct().sorted().toList();
    }

    /** Returns the member ID of the listed front end with this URL. */
    public static long id(URI url) {
        return (Digest.of(Bytes.utf8(url.toString().toLowerCase(Locale.ROOT)))
                                .toBytes()
                                .getLong(0)
                        >>> 2)
                + 1;
    }

    List<Member> list(long ownId, String ownUrl) {
        if (urls.isEmpty()) {
            return List.of(new Member(ownId, "pbft", List.of(), List.of(ownUrl)));
        }
        return urls.stream()
                .map(url -> new Member(id(url), url.getAuthority(), List.of(), List.of(url.toString())))
                .toList();
    }

    /** Tools expect exactly one leader, although that front end has no special role. */
    long leader(long ownId) {
        return urls.isEmpty() ? ownId : id(urls.get(0));
    }
}
