package io.skep.engine.device;

import io.skep.engine.file.TreeArchive;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One pass over {@code /dev} and the CDI specs.
 *
 * <p>The inventory is part of the cluster state, so it has at most {@value #NAMES_MAX} names. Beyond that, the largest
 * families, such as {@code /dev/disk/by-id/} or {@code /dev/sd}, are reduced to their prefix.
 */
final class DeviceScan {
    static final int NAMES_MAX = 512;
    private static final int DEPTH_MAX = 4;
    private static final int ENTRIES_MAX = 16_384;
    private static final String ROOT = "/dev/";
    private static final int CHARACTER_DEVICE = 0020000;
    private static final int BLOCK_DEVICE = 0060000;

    /** Entries that belong to a process or to users, not to hardware. */
    private static final Set<String> SKIPPED =
            Set.of("fd", "stdin", "stdout", "stderr", "core", "pts", "shm", "mqueue", "hugepages");

    /** Virtual consoles, and aliases by device number. Every host has dozens of them. */
    private static final Pattern ORDINARY = Pattern.compile("/dev/(?:char/|block/|cpu/|vcs|tty[0-9]|loop|ram)");

    private final Consumer<Path> beforeListing;
    private final Map<String, List<String>> families = new TreeMap<>();
    private final Set<String> unlisted = new TreeSet<>();
    private int entries;

    private DeviceScan(Consumer<Path> beforeListing) {
        this.beforeListing = beforeListing;
    }

    /**
     * Lists the devices.
     *
     * @param dev the directory that is reported as {@code /dev}
     * @param beforeListing called with each of its directories that is read
     */
    static DeviceInventory run(Path dev, CdiCatalog cdi, Consumer<Path> beforeListing) {
        DeviceScan scan = new DeviceScan(beforeListing);
        if (scan.list(dev, ROOT, 1)) {
            scan.add("/dev", "/dev");
        }
        cdi.names().forEach(name -> scan.add(name.substring(0, name.indexOf('=') + 1), name));
        return scan.inventory(cdi.gpuCount());
    }

    /** Returns whether the directory contains a device node. Links do not count: the engine does not pass them on. */
    private boolean list(Path directory, String prefix, int depth) {
        beforeListing.accept(directory);
        boolean found = false;
        try (DirectoryStream<Path> children = Files.newDirectoryStream(directory)) {
            for (Path child : children) {
                if (++entries > ENTRIES_MAX) {
                    unlisted.add(prefix);
                    break;
                }
                found |= visit(child, prefix, depth);
            }
        } catch (IOException | DirectoryIteratorException e) {
            // It was unplugged during the scan, which triggers another one.
        }
        return found;
    }

    private boolean visit(Path path, String prefix, int depth) {
        String file = path.getFileName().toString();
        String name = prefix + file;
        if (file.startsWith(".") || (depth == 1 && SKIPPED.contains(file))) {
            return false;
        }
        Matcher ordinary = ORDINARY.matcher(name + "/");
        if (ordinary.lookingAt()) {
            unlisted.add(ordinary.group());
            return false;
        }
        boolean isDirectory = Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS);
        if (isDirectory && depth == DEPTH_MAX) {
            unlisted.add(name + "/");
            return false;
        }
        boolean present = isDirectory ? list(path, name + "/", depth + 1) : isDevice(path);
        if (present) {
            add(depth == 1 ? name.substring(0, Math.min(name.length(), ROOT.length() + 2)) : prefix, name);
        }
        return present && !Files.isSymbolicLink(path);
    }

    private static boolean isDevice(Path path) {
        try {
            int kind = TreeArchive.Status.of(path).kind();
            return kind == CHARACTER_DEVICE || kind == BLOCK_DEVICE;
        } catch (IOException e) {
            // A link to a device that is gone.
            return false;
        }
    }

    private void add(String family, String name) {
        families.computeIfAbsent(family, _ -> new ArrayList<>()).add(name);
    }

    private DeviceInventory inventory(int gpus) {
        List<Map.Entry<String, List<String>>> smallestFirst = new ArrayList<>(families.entrySet());
        smallestFirst.sort(Comparator.comparingInt(family -> family.getValue().size()));
        Set<String> names = new TreeSet<>();
        for (Map.Entry<String, List<String>> family : smallestFirst) {
            if (names.size() + family.getValue().size() <= NAMES_MAX) {
                names.addAll(family.getValue());
            } else {
                unlisted.add(family.getKey());
            }
        }
        // The empty prefix matches every name.
        return new DeviceInventory(
                List.copyOf(names), unlisted.size() > NAMES_MAX ? List.of("") : List.copyOf(unlisted), gpus);
    }
}
