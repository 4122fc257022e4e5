package io.skep.linux;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A host's group {@code docker}, and the ACL that lets it use a socket of another group.
 *
 * @param members the users that {@code /etc/group} lists
 */
public record DockerGroup(int id, List<String> members) {
    /** While this file exists, the group gets no access to Skep's socket. The Debian package knows the path too. */
    public static final Path EXCLUSION = Path.of("/etc/skep/no-docker-group");

    private static final String ATTRIBUTE = "system.posix_acl_access";
    private static final Pattern LINE = Pattern.compile("(?m)^docker:[^:]*:(\\d{1,9}):(.*)");

    // From linux/posix_acl.h and linux/posix_acl_xattr.h.
    private static final int VERSION = 2;
    private static final short OWNER = 0x01;
    private static final short OWNING_GROUP = 0x04;
    private static final short GROUP = 0x08;
    private static final short MASK = 0x10;
    private static final short OTHERS = 0x20;
    private static final short READ_WRITE = 6;
    private static final int NO_ID = -1;

    /**
     * Returns the group, if the host has it.
     *
     * @param root {@code /}, except in tests
     */
    public static Optional<DockerGroup> find(Path root) throws IOException {
        Matcher line = LINE.matcher(new String(Files.readAllBytes(root.resolve("etc/group")), StandardCharsets.UTF_8));
        return line.find()
                ? Optional.of(new DockerGroup(
                        Integer.parseInt(line.group(1)),
                        Arrays.stream(line.group(2).strip().split(","))
                                .filter(name -> !name.isEmpty())
                                .toList()))
                : Optional.empty();
    }

    /** Returns whether the socket has the ACL that {@link #grant} sets. */
    public boolean isGranted(Path socket) throws IOException {
        return Arrays.equals(
                LinuxFiles.extendedAttribute(socket, ATTRIBUTE), acl(OWNER, OWNING_GROUP, GROUP, MASK, OTHERS));
    }

    /** Adds the group to a socket of mode 0660, unless that has an ACL. */
    public void grant(Path socket) throws IOException {
        if (LinuxFiles.extendedAttribute(socket, ATTRIBUTE).length == 0) {
            LinuxFiles.setExtendedAttribute(socket, ATTRIBUTE, acl(OWNER, OWNING_GROUP, GROUP, MASK, OTHERS));
        }
    }

    /** Undoes {@link #grant}, and leaves any other ACL alone. */
    public void revoke(Path socket) throws IOException {
        if (isGranted(socket)) {
            // The kernel stores these three as the mode.
            LinuxFiles.setExtendedAttribute(socket, ATTRIBUTE, acl(OWNER, OWNING_GROUP, OTHERS));
        }
    }

    private byte[] acl(short... tags) {
        ByteBuffer acl = ByteBuffer.allocate(Integer.BYTES + tags.length * Long.BYTES)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putInt(VERSION);
        for (short tag : tags) {
            acl.putShort(tag).putShort(tag == OTHERS ? 0 : READ_WRITE).putInt(tag == GROUP ? id : NO_ID);
        }
        return acl.array();
    }
}
