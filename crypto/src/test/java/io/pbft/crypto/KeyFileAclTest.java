package io.pbft.crypto;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.jimfs.Configuration;
import com.google.common.jimfs.Jimfs;
import io.pbft.crypto.KeyFiles.KeyFileException;
import java.io.IOException;
import java.nio.file.FileSystem;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.AclEntry;
import java.nio.file.attribute.AclEntryPermission;
import java.nio.file.attribute.AclEntryType;
import java.nio.file.attribute.UserPrincipal;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** Reads private keys from an in-memory file system that has Windows paths and ACLs, and no POSIX permissions. */
class KeyFileAclTest {
    private static final Bytes KEY = Bytes.fromHex("07".repeat(Ed25519.PRIVATE_KEY_SIZE));

    @AutoClose
    private final FileSystem windows = Jimfs.newFileSystem(Configuration.windows().toBuilder()
            .setAttributeViews("basic", "owner", "dos", "acl")
            .build());

    @Test
    void acceptsTheOwnerTheCurrentUserAndPrivilegedAccounts() throws IOException {
        Path file = keyFile(
                allow("PC\\owner"),
                allow(System.getProperty("user.name")),
                allow("NT AUTHORITY\\SYSTEM"),
                allow("BUILTIN\\Administrators"),
                entry(AclEntryType.DENY, "PC\\guest"));

        assertThat(KeyFiles.readPrivate(file)).isEqualTo(KEY);
    }

    @Test
    void rejectsAFileThatOtherAccountsCanRead() throws IOException {
        Path file = keyFile(allow("PC\\owner"), allow("BUILTIN\\Users"));

        assertThatThrownBy(() -> KeyFiles.readPrivate(file))
                .isInstanceOf(KeyFileException.class)
                .hasMessageContainingAll("have access to it: BUILTIN\\Users.", "icacls \"C:\\key.pem\" /inheritance:r");
    }

    @Test
    void rejectsAFileWithoutAccessControl() throws IOException {
        Path file = keyFile();

        assertThatThrownBy(() -> KeyFiles.readPrivate(file)).hasMessageContaining("no access control list");
    }

    @Test
    void reportsAMissingFile() {
        assertThatThrownBy(() -> KeyFiles.readPrivate(windows.getPath("C:\\key.pem")))
                .hasMessageContaining("does not exist");
    }

    private Path keyFile(AclEntry... acl) throws IOException {
        Path file = windows.getPath("C:\\key.pem");
        Files.writeString(file, KeyFiles.privatePem(KEY).replace("\n", "\r\n"));
        Files.setOwner(file, account("PC\\owner"));
        Files.setAttribute(file, "acl:acl", List.of(acl));
        return file;
    }

    private AclEntry allow(String name) throws IOException {
        return entry(AclEntryType.ALLOW, name);
    }

    private AclEntry entry(AclEntryType type, String name) throws IOException {
        return AclEntry.newBuilder()
                .setType(type)
                .setPrincipal(account(name))
                .setPermissions(AclEntryPermission.READ_DATA)
                .build();
    }

    private UserPrincipal account(String name) throws IOException {
        return windows.getUserPrincipalLookupService().lookupPrincipalByName(name);
    }
}
