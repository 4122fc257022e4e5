package io.skep.daemon;

import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets the group {@code docker} use Docker's socket while Skep serves it. The package gives that socket to the group
 * {@code skep}, and systemd can set only one group, so the other gets an ACL entry. That also serves open sessions, and
 * containers that run with the group's ID.
 */
final class DockerGroupAccess {
    private static final Logger LOG = LoggerFactory.getLogger(DockerGroupAccess.class);
    private static final Path SOCKET = Path.of("/run/docker.sock");
    private static final String ATTRIBUTE = "system.posix_acl_access";

    // From linux/posix_acl.h and linux/posix_acl_xattr.h.
    private static final int VERSION = 2;
    private static final short OWNER = 0x01;
    private static final short OWNING_GROUP = 0x04;
    private static final short GROUP = 0x08;
    private static final short MASK = 0x10;
    private static final short OTHERS = 0x20;
    private static final short READ_WRITE = 6;
    private static final int NO_ID = -1;

    private DockerGroupAccess() {}

    /** Grants the access, unless the administrator has given the socket another group, mode or ACL. */
    static void grant() {
        try {
            if (Files.notExists(SOCKET)) {
                return;
            }
            PosixFileAttributes socket = Files.readAttributes(SOCKET, PosixFileAttributes.class);
            Matcher group = Pattern.compile("(?m)^docker:[^:]*:(\\d{1,9}):")
                    .matcher(Files.readString(Path.of("/etc/group"), StandardCharsets.ISO_8859_1));
            if (group.find()
                    && socket.group().getName().equals("skep")
                    && socket.permissions().equals(PosixFilePermissions.fromString("rw-rw----"))
                    && LinuxFiles.extendedAttribute(SOCKET, ATTRIBUTE).length == 0) {
                addGroup(SOCKET, Integer.parseInt(group.group(1)));
            }
        } catch (IOException e) {
            LOG.warn(
                    "failed to let the group docker use {}; add its users to the group skep: {}",
                    SOCKET,
                    e.getMessage());
        }
    }

    private static void addGroup(Path file, int groupId) throws IOException {
        short[] tags = {OWNER, OWNING_GROUP, GROUP, MASK, OTHERS};
        ByteBuffer acl = ByteBuffer.allocate(Integer.BYTES + tags.length * Long.BYTES)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putInt(VERSION);
        for (short tag : tags) {
            acl.putShort(tag).putShort(tag == OTHERS ? 0 : READ_WRITE).putInt(tag == GROUP ? groupId : NO_ID);
        }
        LinuxFiles.setExtendedAttribute(file, ATTRIBUTE, acl.array());
    }
}
