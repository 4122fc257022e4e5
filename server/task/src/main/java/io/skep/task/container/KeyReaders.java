package io.skep.task.container;

import io.skep.engine.container.Container;
import io.skep.engine.record.Config;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Decides who may read a task's private keys. That is everyone, because an entrypoint can switch to any user, but
 * PostgreSQL rejects such a key. It accepts one of root with the mode 0440, so there an ACL lists the container's
 * users.
 */
final class KeyReaders {
    private static final String ATTRIBUTE = "system.posix_acl_access";
    private static final Pattern ID = Pattern.compile("\\b[0-9]{1,10}\\b");
    private static final Pattern ID_VARIABLE = Pattern.compile("(?is)[^=]*(uid|user)[^=]*=[0-9:]+");
    private static final Pattern POSTGRES_VARIABLE = Pattern.compile("(?s)PGDATA=.*|PATH=.*postgres.*");

    /** The IDs that an entrypoint usually gives a user that it creates. */
    private static final List<Long> NEW_USERS = LongStream.concat(LongStream.range(1, 200), LongStream.range(970, 1030))
            .boxed()
            .toList();

    /** The ACL must fit into a block of ext4, for {@code cp -p}. */
    private static final int USERS_MAX = 400;

    // From linux/posix_acl.h and linux/posix_acl_xattr.h.
    private static final int VERSION = 2;
    private static final short OWNER = 0x01;
    private static final short USER = 0x02;
    private static final short OWNING_GROUP = 0x04;
    private static final short MASK = 0x10;
    private static final short OTHERS = 0x20;
    private static final short READ = 4;
    private static final int NO_ID = -1;

    private KeyReaders() {}

    /** Returns the sorted IDs of the readers, or none if everyone may read. */
    static List<Long> of(Container container) throws IOException {
        boolean hasBinary = false;
        for (String directory : List.of("/bin", "/usr/bin", "/usr/local/bin")) {
            hasBinary |= container.files().has(directory + "/postgres");
        }
        return of(container.record().getConfig(), container.files().users(), hasBinary);
    }

    static List<Long> of(Config container, Map<String, Long> imageUsers, boolean hasBinary) {
        String command =
                String.join(" ", container.getEntrypointList()) + " " + String.join(" ", container.getCmdList());
        if (!hasBinary
                && !imageUsers.containsKey("postgres")
                && !command.contains("ssl_key_file")
                && container.getEnvList().stream().noneMatch(POSTGRES_VARIABLE.asMatchPredicate())) {
            return List.of();
        }
        return Stream.of(
                        ids(container.getUser()),
                        container.getEnvList().stream()
                                .filter(ID_VARIABLE.asMatchPredicate())
                                .flatMap(KeyReaders::ids),
                        imageUsers.values().stream(),
                        ids(command),
                        NEW_USERS.stream())
                .flatMap(some -> some)
                .distinct()
                .limit(USERS_MAX)
                .sorted()
                .toList();
    }

    private static Stream<Long> ids(String text) {
        return ID.matcher(text).results().map(id -> Long.valueOf(id.group())).filter(id -> id <= Integer.MAX_VALUE);
    }

    /** Lets only root and these users read a file, which gives it the mode 0440. */
    static void restrict(Path file, List<Long> users) throws IOException {
        ByteBuffer acl = ByteBuffer.allocate(Integer.BYTES + (users.size() + 4) * Long.BYTES)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putInt(VERSION);
        acl.putShort(OWNER).putShort(READ).putInt(NO_ID);
        users.forEach(user -> acl.putShort(USER).putShort(READ).putInt(user.intValue()));
        acl.putShort(OWNING_GROUP).putShort(READ).putInt(NO_ID);
        acl.putShort(MASK).putShort(READ).putInt(NO_ID);
        acl.putShort(OTHERS).putShort((short) 0).putInt(NO_ID);
        LinuxFiles.setExtendedAttribute(file, ATTRIBUTE, acl.array());
    }
}
