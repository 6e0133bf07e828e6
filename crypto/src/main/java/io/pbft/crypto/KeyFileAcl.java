package io.pbft.crypto;

import io.pbft.crypto.KeyFiles.KeyFileException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.AclEntry;
import java.nio.file.attribute.AclEntryFlag;
import java.nio.file.attribute.AclEntryType;
import java.nio.file.attribute.AclFileAttributeView;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.UserPrincipal;
import java.nio.file.attribute.UserPrincipalNotFoundException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Checks who has access to a private key file on Windows, which has access control lists instead of modes. */
final class KeyFileAcl {
    /** Like root on Linux, these accounts can read any file regardless of its permissions. */
    private static final List<String> PRIVILEGED_ACCOUNTS = List.of("NT AUTHORITY\\SYSTEM", "BUILTIN\\Administrators");

    private KeyFileAcl() {}

    static boolean appliesTo(Path file) {
        return Files.getFileAttributeView(file, PosixFileAttributeView.class) == null
                && Files.getFileAttributeView(file, AclFileAttributeView.class) != null;
    }

    /** Rejects a file that grants access to an account other than its owner, the current user or a privileged one. */
    static void requirePrivate(Path file, String kind) throws IOException {
        AclFileAttributeView view = Files.getFileAttributeView(file, AclFileAttributeView.class);
        List<AclEntry> entries = view.getAcl();
        if (entries.isEmpty()) {
            // Java also returns an empty list if the file has no access control at all, as on a FAT volume.
            throw new KeyFileException("Cannot use the " + kind + " file " + file
                    + " because it has no access control list. Move it to an NTFS volume and run: "
                    + icaclsCommand(file));
        }
        Set<UserPrincipal> trusted = new HashSet<>(Set.of(view.getOwner()));
        addAccount(trusted, file, System.getProperty("user.name"));
        for (String name : PRIVILEGED_ACCOUNTS) {
            addAccount(trusted, file, name);
        }
        List<String> others = entries.stream()
                .filter(entry ->
                        entry.type() == AclEntryType.ALLOW && !entry.flags().contains(AclEntryFlag.INHERIT_ONLY))
                .map(AclEntry::principal)
                .filter(account -> !trusted.contains(account))
                .map(UserPrincipal::getName)
                .distinct()
                .toList();
        if (!others.isEmpty()) {
            throw new KeyFileException(
                    "Cannot use the " + kind + " file " + file + " because other accounts have access" + " to it: "
                            + String.join(", ", others) + ". In cmd.exe, run: " + icaclsCommand(file));
        }
    }

    private static void addAccount(Set<UserPrincipal> accounts, Path file, String name) throws IOException {
        try {
            accounts.add(file.getFileSystem().getUserPrincipalLookupService().lookupPrincipalByName(name));
        } catch (UserPrincipalNotFoundException ignored) {
            // A localized Windows may name the account differently. It then counts as untrusted.
        }
    }

    private static String icaclsCommand(Path file) {
        String icacls = "icacls \"" + file + "\"";
        return icacls + " /reset && " + icacls + " /inheritance:r /grant:r \"%USERNAME%:F\"";
    }
}
