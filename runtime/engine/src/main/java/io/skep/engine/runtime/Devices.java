package io.skep.engine.runtime;

import io.skep.common.EngineException;
import io.skep.engine.device.CdiEdits;
import io.skep.engine.file.TreeArchive;
import io.skep.engine.record.DeviceMapping;
import io.skep.engine.record.HostConfig;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Resolves the host devices that are passed to a container. */
public final class Devices {
    private static final Path DIRECTORY = Path.of("/dev");
    private static final Set<String> NOT_FOR_CONTAINERS =
            Set.of("pts", "shm", "fd", "mqueue", ".lxc", ".lxd-mounts", ".udev", "console", "hugepages");
    private static final Pattern RULE = Pattern.compile("([acb]) ([0-9]+|\\*):([0-9]+|\\*) ([rwm]{1,3})");
    private static final int CHARACTER_DEVICE = 0020000;
    private static final int BLOCK_DEVICE = 0060000;
    private static final long CDI_MODE_DEFAULT = 0666;

    private Devices() {}

    /**
     * A device node.
     *
     * @param path in the container
     * @param block whether it is a block device
     * @param mode its permission bits
     * @param access its cgroup permissions: r, w and m, or empty for none
     */
    record Device(String path, boolean block, long major, long minor, int mode, long uid, long gid, String access) {}

    /**
     * A device cgroup rule. The devices need not exist.
     *
     * @param major -1 for any
     */
    record Rule(String type, long major, long minor, String access) {
        static Rule of(String text) {
            Matcher matcher = RULE.matcher(text);
            if (!matcher.matches()) {
                throw EngineException.invalid("invalid device cgroup rule format: '" + text + "'");
            }
            return new Rule(matcher.group(1), number(matcher.group(2)), number(matcher.group(3)), matcher.group(4));
        }

        private static long number(String text) {
            return text.equals("*") ? -1 : Long.parseLong(text);
        }
    }

    /**
     * Returns a container's devices in addition to the defaults.
     *
     * @param uid the container's user, the default owner of CDI devices
     */
    public static List<Device> of(HostConfig host, CdiEdits cdi, long uid, long gid) {
        List<Device> all = new ArrayList<>();
        if (host.getPrivileged()) {
            try {
                collect(DIRECTORY, DIRECTORY.toString(), "rwm", all);
            } catch (IOException e) {
                throw EngineException.internal("failed to list host devices: " + e.getMessage(), e);
            }
        }
        for (DeviceMapping mapping : host.getResources().getDevicesList()) {
            String access = mapping.getCgroupPermissions().isEmpty() ? "rwm" : mapping.getCgroupPermissions();
            String target =
                    mapping.getPathInContainer().isEmpty() ? mapping.getPathOnHost() : mapping.getPathInContainer();
            try {
                Path path = Path.of(mapping.getPathOnHost()).toRealPath();
                int before = all.size();
                if (Files.isDirectory(path)) {
                    collect(path, target, access, all);
                } else {
                    add(path, target, access, all);
                }
                if (all.size() == before) {
                    throw new IOException("not a device node");
                }
            } catch (IOException e) {
                throw EngineException.invalid("error gathering device information while adding custom device \""
                        + mapping.getPathOnHost() + "\": "
                        + (e instanceof NoSuchFileException ? "no such file or directory" : e.getMessage()));
            }
        }
        for (CdiEdits.DeviceNode node : cdi.nodes()) {
            all.add(of(node, uid, gid));
        }
        // The runtime creates only the first node for a path, and the most specific request comes last.
        Map<String, Device> byPath = new LinkedHashMap<>();
        all.forEach(device -> byPath.put(device.path(), device));
        return List.copyOf(byPath.values());
    }

    private static Device of(CdiEdits.DeviceNode node, long uid, long gid) {
        boolean block = node.type().equals("b");
        long major = node.major();
        long minor = node.minor();
        if (node.type().isEmpty() || major == 0) {
            TreeArchive.Status status = hostNode(node);
            block = status.kind() == BLOCK_DEVICE;
            if (major == 0) {
                major = status.major();
                minor = status.minor();
            }
        }
        return new Device(
                node.path(),
                block,
                major,
                minor,
                (int) (Objects.requireNonNullElse(node.mode(), CDI_MODE_DEFAULT) & 0777),
                Objects.requireNonNullElse(node.uid(), uid),
                Objects.requireNonNullElse(node.gid(), gid),
                node.permissions());
    }

    private static TreeArchive.Status hostNode(CdiEdits.DeviceNode node) {
        try {
            TreeArchive.Status status = TreeArchive.Status.of(Path.of(node.hostPath()));
            String type = status.kind() == BLOCK_DEVICE ? "b" : status.kind() == CHARACTER_DEVICE ? "c" : "";
            if (type.isEmpty()) {
                throw new IOException("not a device node");
            }
            if (!node.type().isEmpty() && !node.type().equals(type)) {
                throw new IOException("the spec says type " + node.type() + ", but the host's node has type " + type);
            }
            return status;
        } catch (IOException e) {
            throw EngineException.internal(
                    "CDI device injection failed: failed to stat CDI host device \"" + node.hostPath() + "\": "
                            + (e instanceof NoSuchFileException ? "no such file or directory" : e.getMessage()),
                    e);
        }
    }

    private static void collect(Path directory, String target, String access, List<Device> all) throws IOException {
        try (DirectoryStream<Path> each = Files.newDirectoryStream(directory)) {
            for (Path path : each) {
                String name = path.getFileName().toString();
                if (directory.equals(DIRECTORY) && NOT_FOR_CONTAINERS.contains(name)) {
                    continue;
                }
                if (Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) {
                    collect(path, target + "/" + name, access, all);
                } else {
                    add(path, target + "/" + name, access, all);
                }
            }
        }
    }

    private static void add(Path path, String target, String access, List<Device> all) throws IOException {
        TreeArchive.Status status = TreeArchive.Status.of(path, LinkOption.NOFOLLOW_LINKS);
        if (status.kind() == CHARACTER_DEVICE || status.kind() == BLOCK_DEVICE) {
            all.add(new Device(
                    target,
                    status.kind() == BLOCK_DEVICE,
                    status.major(),
                    status.minor(),
                    status.mode() & 0777,
                    status.uid(),
                    status.gid(),
                    access));
        }
    }

    /** Looks up a block device's major and minor numbers, for I/O limits. */
    static TreeArchive.Status numbers(String path) {
        try {
            TreeArchive.Status status = TreeArchive.Status.of(Path.of(path));
            if (status.kind() != BLOCK_DEVICE) {
                throw EngineException.invalid("cannot limit I/O of " + path + ": not a block device");
            }
            return status;
        } catch (IOException e) {
            throw EngineException.invalid(path + ": no such block device");
        }
    }
}
