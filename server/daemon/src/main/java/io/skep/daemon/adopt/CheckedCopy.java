package io.skep.daemon.adopt;

import io.skep.linux.FileNames;
import io.skep.linux.OpenDirectory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Iterator;
import java.util.List;
import java.util.stream.Stream;

/**
 * Copies a directory with {@code cp}, and checks the result. {@code cp --archive} silently drops the extended
 * attributes that the target cannot store. With {@code --preserve=xattr}, it would also fail for a file system's own
 * attributes, such as {@code btrfs.compression}.
 */
final class CheckedCopy {
    private CheckedCopy() {}

    /** @param target is created if it is missing */
    static void run(Path source, Path target) throws IOException, InterruptedException {
        // If this process is killed, cp must not continue beside the next attempt.
        HostCommand.run(
                "setpriv",
                "--pdeathsig",
                "KILL",
                "cp",
                "--archive",
                "--reflink=auto",
                "--no-target-directory",
                source + "/.",
                target.toString());
        compare(source.toRealPath(), target.toRealPath());
    }

    private static void compare(Path source, Path target) throws IOException {
        try (Stream<Path> paths = Files.walk(source);
                OpenDirectory from = OpenDirectory.of(source);
                OpenDirectory to = OpenDirectory.of(target)) {
            for (Iterator<Path> each = paths.iterator(); each.hasNext(); ) {
                Path path = each.next();
                Path name = source.relativize(path);
                Path copy = target.resolve(name);
                BasicFileAttributes original = attributes(path);
                if (!Files.exists(copy, LinkOption.NOFOLLOW_LINKS)
                        || (original.isRegularFile()
                                && original.size() != attributes(copy).size())) {
                    throw new IOException("failed to copy " + path + ": it changed meanwhile; stop what writes"
                            + " to it, and try again");
                }
                String entry = "./" + FileNames.decode(name);
                List<String> needed = from.attributeNames(entry).stream()
                        .filter(attribute -> attribute.startsWith("user.") || attribute.equals("security.capability"))
                        .toList();
                for (String attribute : needed) {
                    if (!to.attributeNames(entry).contains(attribute)) {
                        throw new IOException("failed to copy " + path + ": the file system of " + target
                                + " cannot store its extended attribute " + attribute + "; use another file system, or"
                                + " remove the attribute with setfattr if the app does not need it");
                    }
                }
            }
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    private static BasicFileAttributes attributes(Path path) throws IOException {
        return Files.readAttributes(path, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
    }
}
