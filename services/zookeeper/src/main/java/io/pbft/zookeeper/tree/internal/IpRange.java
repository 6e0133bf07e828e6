package io.pbft.zookeeper.tree.internal;

import org.jspecify.annotations.Nullable;

/**
 * Parses and matches the address ranges of {@code ip} ACLs, such as {@code 10.0.0.0/8} or {@code fe80::/10}. It avoids
 * {@code InetAddress} because replicas must be deterministic and must never query a resolver.
 */
final class IpRange {
    private static final int V6_GROUPS = 8;

    private IpRange() {}

    static boolean isValid(String range) {
        return parse(range) != null;
    }

    static boolean contains(String range, String address) {
        Range wanted = parse(range);
        byte[] found = parseAddress(address);
        if (wanted == null || found == null || found.length != wanted.address.length) {
            return false;
        }
        for (int bit = 0; bit < wanted.prefixLength; bit++) {
            int mask = 0x80 >> (bit % Byte.SIZE);
            if (((found[bit / Byte.SIZE] ^ wanted.address[bit / Byte.SIZE]) & mask) != 0) {
                return false;
            }
        }
        return true;
    }

    /** An address and a prefix length. */
    private static final class Range {
        private final byte[] address;
        private final int prefixLength;

        Range(byte[] address, int prefixLength) {
            this.address = address;
            this.prefixLength = prefixLength;
        }
    }

    private static @Nullable Range parse(String range) {
        int slash = range.indexOf('/');
        byte[] address = parseAddress(slash < 0 ? range : range.substring(0, slash));
        if (address == null) {
            return null;
        }
        int all = address.length * Byte.SIZE;
        int bits = slash < 0 ? all : parseNumber(range.substring(slash + 1), 10, all);
        return bits < 0 ? null : new Range(address, bits);
    }

    private static byte @Nullable [] parseAddress(String text) {
        return text.indexOf(':') >= 0 ? parseV6(text) : parseV4(text);
    }

    private static byte @Nullable [] parseV4(String text) {
        String[] parts = text.split("\\.", -1);
        byte[] address = new byte[4];
        if (parts.length != address.length) {
            return null;
        }
        for (int i = 0; i < parts.length; i++) {
            int part = parseNumber(parts[i], 10, 0xff);
            if (part < 0) {
                return null;
            }
            address[i] = (byte) part;
        }
        return address;
    }

    private static byte @Nullable [] parseV6(String text) {
        int gap = text.indexOf("::");
        String[] front = splitGroups(gap < 0 ? text : text.substring(0, gap));
        String[] back = splitGroups(gap < 0 ? "" : text.substring(gap + 2));
        int groupCount = front.length + back.length;
        if (gap < 0 ? groupCount != V6_GROUPS : groupCount >= V6_GROUPS) {
            return null;
        }
        byte[] address = new byte[2 * V6_GROUPS];
        boolean valid = parseGroupsInto(address, 0, front) && parseGroupsInto(address, V6_GROUPS - back.length, back);
        return valid ? address : null;
    }

    private static String[] splitGroups(String text) {
        return text.isEmpty() ? new String[0] : text.split(":", -1);
    }

    private static boolean parseGroupsInto(byte[] address, int from, String[] groups) {
        for (int i = 0; i < groups.length; i++) {
            int group = groups[i].length() > 4 ? -1 : parseNumber(groups[i], 16, 0xffff);
            if (group < 0) {
                return false;
            }
            address[2 * (from + i)] = (byte) (group >> Byte.SIZE);
            address[2 * (from + i) + 1] = (byte) group;
        }
        return true;
    }

    /** Parses a number from 0 to {@code max}, and returns -1 for any other input. */
    private static int parseNumber(String digits, int radix, int max) {
        int value = digits.isEmpty() ? -1 : 0;
        for (int i = 0; i < digits.length() && value >= 0; i++) {
            int digit = digits.charAt(i) < 0x80 ? Character.digit(digits.charAt(i), radix) : -1;
            value = digit < 0 || value * radix + digit > max ? -1 : value * radix + digit;
        }
        return value;
    }
}
