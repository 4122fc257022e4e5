package io.skep.builder.copy;

import io.skep.engine.file.ConfinedRoot;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;

/** The numeric user and group ID of a file. */
public record FileOwner(int user, int group) {
    static final FileOwner ROOT = new FileOwner(0, 0);
    private static final int FILE_BYTES_MAX = 1 << 20;

    /**
     * Parses {@code user}, {@code user:group} or {@code :group}, and looks up names in the image. As in BuildKit, an
     * unknown name means root, and a numeric user without a group is also the group ID.
     */
    public static FileOwner parse(String text, ConfinedRoot root) throws IOException {
        int colon = text.indexOf(':');
        String user = colon < 0 ? text : text.substring(0, colon);
        String group = colon < 0 ? "" : text.substring(colon + 1);
        int userId = number(user);
        int groupId = userId;
        if (userId < 0) {
            String[] entry = user.isEmpty() ? new String[0] : entry("etc/passwd", user, root);
            userId = field(entry, 2);
            groupId = field(entry, 3);
        }
        if (!group.isEmpty()) {
            groupId = number(group);
            if (groupId < 0) {
                groupId = field(entry("etc/group", group, root), 2);
            }
        }
        return new FileOwner(userId, groupId);
    }

    private static int number(String text) {
        return text.matches("\\d{1,9}") ? Integer.parseInt(text) : -1;
    }

    private static int field(String[] entry, int index) {
        return index < entry.length ? Math.max(0, number(entry[index])) : 0;
    }

    private static String[] entry(String file, String name, ConfinedRoot root) throws IOException {
        int fd;
        try {
            fd = root.open(file, LinuxFiles.O_PATH);
        } catch (NoSuchFileException | NotDirectoryException e) {
            return new String[0];
        }
        try {
            Path path = ConfinedRoot.path(fd);
            if (!Files.isRegularFile(path) || Files.size(path) > FILE_BYTES_MAX) {
                return new String[0];
            }
            String text = new String(Files.readAllBytes(path), StandardCharsets.ISO_8859_1);
            return text.lines()
                    .map(line -> line.split(":", -1))
                    .filter(fields -> fields[0].equals(name))
                    .findFirst()
                    .orElse(new String[0]);
        } finally {
            LinuxFiles.close(fd);
        }
    }
}
