package io.skep.engine.file;

import io.skep.containerd.types.Mount;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Adds the features of mount(8) to mount(2): named options and the mount table. */
public final class HostMounts {
    private static final String LOWER = "lowerdir=";

    /** Options that map to mount flags; other options are passed to the file system. */
    private static final Map<String, Long> FLAGS = Map.ofEntries(
            Map.entry("ro", LinuxFiles.MS_RDONLY),
            Map.entry("nosuid", 2L),
            Map.entry("nodev", 4L),
            Map.entry("noexec", 8L),
            Map.entry("sync", 16L),
            Map.entry("remount", LinuxFiles.MS_REMOUNT),
            Map.entry("mand", 64L),
            Map.entry("dirsync", 128L),
            Map.entry("noatime", 1024L),
            Map.entry("nodiratime", 2048L),
            Map.entry("bind", LinuxFiles.MS_BIND),
            Map.entry("rbind", LinuxFiles.MS_BIND | LinuxFiles.MS_REC),
            Map.entry("relatime", 1L << 21),
            Map.entry("strictatime", 1L << 24),
            Map.entry("lazytime", 1L << 25));

    /** Options that clear a flag. They are ignored, because no flag is set by default. */
    private static final List<String> NO_FLAGS =
            List.of("rw", "suid", "dev", "exec", "async", "atime", "diratime", "nomand", "norelatime", "defaults");

    private HostMounts() {}

    /**
     * Mounts a file system.
     *
     * @param options in mount(8) syntax
     */
    public static void mount(String source, Path target, String type, List<String> options) throws IOException {
        long flags = 0;
        List<String> data = new ArrayList<>();
        for (String option : options) {
            Long flag = FLAGS.get(option);
            if (flag != null) {
                flags |= flag;
            } else if (!NO_FLAGS.contains(option) && !option.isEmpty()) {
                data.add(option);
            }
        }
        LinuxFiles.mount(source, target, type, flags, String.join(",", data));
        if ((flags & LinuxFiles.MS_REC) != 0) {
            stopPropagation(target);
        }
        if ((flags & LinuxFiles.MS_BIND) != 0 && (flags & ~(LinuxFiles.MS_BIND | LinuxFiles.MS_REC)) != 0) {
            // The kernel applies flags to a bind mount only on a remount.
            LinuxFiles.mount(source, target, "", flags | LinuxFiles.MS_REMOUNT, "");
        }
    }

    /**
     * Must follow each recursive bind. The copies of shared mounts, as all are under systemd, are their peers, so
     * unmounting the bind would also unmount everything below its source.
     */
    public static void stopPropagation(Path bind) throws IOException {
        LinuxFiles.mount("none", bind, "", LinuxFiles.MS_REC | LinuxFiles.MS_SLAVE, "");
    }

    /**
     * Mounts a container's root file system. Mount options are limited to one page, so long lowerdir lists are
     * shortened with a symlink, next to the target, to the layers' common parent.
     */
    static void mount(List<Mount> mounts, Path target, boolean readOnly) throws IOException {
        for (Mount mount : mounts) {
            List<String> options = new ArrayList<>(mount.getOptionsList());
            if (readOnly) {
                options.removeIf(each -> each.startsWith("workdir="));
                for (int i = 0; i < options.size(); i++) {
                    // An overlay without an upperdir is read-only, so turn it into the topmost lowerdir.
                    if (options.get(i).startsWith("upperdir=")) {
                        String upper = options.remove(i).substring("upperdir=".length());
                        options.replaceAll(each ->
                                each.startsWith(LOWER) ? LOWER + upper + ":" + each.substring(LOWER.length()) : each);
                        break;
                    }
                }
                options.add("ro");
            }
            Path link = target.resolveSibling(target.getFileName() + ".layers");
            boolean linked = shorten(options, link);
            try {
                mount(mount.getSource(), target, mount.getType(), options);
            } finally {
                if (linked) {
                    Files.deleteIfExists(link);
                }
            }
        }
    }

    private static boolean shorten(List<String> options, Path link) throws IOException {
        if (String.join(",", options).length() < 3500) {
            return false;
        }
        for (int i = 0; i < options.size(); i++) {
            if (options.get(i).startsWith(LOWER)) {
                String first = options.get(i).substring(LOWER.length()).split(":", -1)[0];
                // .../snapshots/NUMBER/fs
                Path parent = Path.of(first).getParent();
                Path common = parent == null ? null : parent.getParent();
                if (common == null) {
                    return false;
                }
                Files.deleteIfExists(link);
                Files.createSymbolicLink(link, common);
                options.set(i, options.get(i).replace(common + "/", link + "/"));
                return true;
            }
        }
        return false;
    }

    /**
     * A mount in this process's mount namespace.
     *
     * @param shared whether mounts under it propagate to its peers
     * @param slave whether it receives mounts from a master
     * @param type of the file system, such as {@code ext4} or {@code fuse.glusterfs}
     * @param device MAJOR:MINOR, the same for all mounts of a file system
     * @param readOnly whether this mount is; the file system has its own flag in {@code superblockOptions}
     */
    public record MountInfo(
            Path target,
            boolean shared,
            boolean slave,
            String type,
            String device,
            String source,
            boolean readOnly,
            String superblockOptions) {}

    public static List<MountInfo> all() throws IOException {
        return read(Path.of("/proc/self/mountinfo"));
    }

    public static List<MountInfo> read(Path mountinfo) throws IOException {
        List<MountInfo> all = new ArrayList<>();
        for (String line :
                Files.readString(mountinfo, StandardCharsets.ISO_8859_1).split("\n", -1)) {
            String[] fields = line.split(" ", -1);
            if (fields.length < 7) {
                continue;
            }
            boolean shared = false;
            boolean follows = false;
            int i = 6;
            for (; i < fields.length && !fields[i].equals("-"); i++) {
                shared |= fields[i].startsWith("shared:");
                follows |= fields[i].startsWith("master:");
            }
            all.add(new MountInfo(
                    Path.of(unescape(fields[4])),
                    shared,
                    follows,
                    field(fields, i + 1),
                    fields[2],
                    unescape(field(fields, i + 2)),
                    fields[5].startsWith("ro"),
                    field(fields, i + 3)));
        }
        return all;
    }

    private static String field(String[] fields, int index) {
        return index < fields.length ? fields[index] : "";
    }

    private static String unescape(String text) {
        byte[] bytes = new byte[text.length()];
        int length = 0;
        for (int i = 0; i < text.length(); i++) {
            if (text.charAt(i) == '\\' && i + 3 < text.length()) {
                bytes[length++] = (byte) Integer.parseInt(text.substring(i + 1, i + 4), 8);
                i += 3;
            } else {
                bytes[length++] = (byte) text.charAt(i);
            }
        }
        return new String(bytes, 0, length, StandardCharsets.UTF_8);
    }

    public static boolean isMounted(Path target) throws IOException {
        return all().stream().anyMatch(each -> each.target().equals(target));
    }

    /** Returns the mount that a path lies in. */
    public static MountInfo containing(Path path) throws IOException {
        return containing(all(), path);
    }

    public static MountInfo containing(List<MountInfo> mounts, Path path) {
        MountInfo found = new MountInfo(Path.of("/"), false, false, "", "", "", false, "");
        for (MountInfo each : mounts) {
            if (path.startsWith(each.target())
                    && each.target().getNameCount() >= found.target().getNameCount()) {
                found = each;
            }
        }
        return found;
    }
}
