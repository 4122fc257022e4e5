package io.skep.backup.restic;

import io.skep.common.image.UpdatedImages;
import io.skep.control.project.ImageVersions;
import io.skep.wire.BackupOrigin;
import io.skep.wire.NamedImage;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * What a volume's snapshot holds, and what wrote it. These facts are tags, so they outlast the cluster state.
 *
 * @param size null if it is unknown, as in the snapshots of early releases
 * @param suspicion completes "the backup"; empty for a sound one
 * @param kept the short IDs of the sound snapshots that retention keeps until the owner accepts a loss, oldest first;
 *     for the cluster state, the digests of the images that it needs
 * @param oldDump a dump command did not run, because its service had no running task
 */
public record SnapshotFacts(
        @Nullable Size size, String suspicion, List<String> kept, boolean oldDump, BackupOrigin origin) {
    public static final SnapshotFacts UNKNOWN = parse(List.of());

    /**
     * The amount of data.
     *
     * @param files the number of regular files
     * @param bytes their size, without logs, caches and other files that come and go
     * @param dumps the size of each dump, by its path
     */
    public record Size(long files, long bytes, Map<String, Long> dumps) {}

    public boolean isSuspect() {
        return !suspicion.isEmpty();
    }

    /** Returns the images that wrote the data, with their versions as far as those are known. */
    public List<String> versions() {
        return origin.getVersionsCount() == 0
                ? origin.getImagesList().stream().map(UpdatedImages::shortName).toList()
                : origin.getVersionsList().stream()
                        .map(tag -> (tag + "##").split("#", -1))
                        .map(parts -> ImageVersions.text(NamedImage.newBuilder()
                                .setName(parts[0])
                                .setVersion(parts[1])
                                .setId(parts[2])
                                .build()))
                        .toList();
    }

    public boolean hasNoFiles() {
        return size != null && size.files() == 0;
    }

    static SnapshotFacts parse(List<String> tags) {
        Map<String, Long> dumps = new TreeMap<>();
        for (String dump : values(tags, "dump")) {
            int colon = dump.lastIndexOf(':');
            if (colon > 0) {
                dumps.put(dump.substring(0, colon), number(dump.substring(colon + 1)));
            }
        }
        String files = value(tags, "file-count");
        return new SnapshotFacts(
                files.isEmpty() ? null : new Size(number(files), number(value(tags, "bytes")), dumps),
                value(tags, "suspect").replace('_', ' '),
                values(tags, "keep"),
                tags.contains("old-dump"),
                BackupOrigin.newBuilder()
                        .addAllImages(values(tags, "image"))
                        .addAllVersions(values(tags, "version"))
                        .setArchitecture(value(tags, "architecture"))
                        .setDeployment(number(value(tags, "deployment")))
                        .build());
    }

    /** Returns the tags, separated by commas. */
    public String tags() {
        List<String> tags = new ArrayList<>();
        if (size != null) {
            tags.add("file-count=" + size.files());
            tags.add("bytes=" + size.bytes());
            size.dumps().forEach((path, bytes) -> tags.add("dump=" + path + ":" + bytes));
        }
        if (isSuspect()) {
            tags.add("suspect=" + suspicion.replace(' ', '_'));
        }
        kept.forEach(id -> tags.add("keep=" + id));
        if (oldDump) {
            tags.add("old-dump");
        }
        origin.getImagesList().forEach(image -> tags.add("image=" + image));
        origin.getVersionsList().forEach(version -> tags.add("version=" + version));
        if (!origin.getArchitecture().isEmpty()) {
            tags.add("architecture=" + origin.getArchitecture());
        }
        if (origin.getDeployment() > 0) {
            tags.add("deployment=" + origin.getDeployment());
        }
        return tags.stream().map(SnapshotFacts::sanitize).collect(Collectors.joining(","));
    }

    /** Replaces the characters that could end a tag, or that a command line may not carry. */
    public static String sanitize(String text) {
        return text.replaceAll("[^\\w=:/@.#+-]", "_");
    }

    private static List<String> values(List<String> tags, String key) {
        return tags.stream()
                .filter(tag -> tag.startsWith(key + "="))
                .map(tag -> tag.substring(key.length() + 1))
                .toList();
    }

    private static String value(List<String> tags, String key) {
        return values(tags, key).stream().findFirst().orElse("");
    }

    private static long number(String text) {
        return text.matches("[0-9]{1,18}") ? Long.parseLong(text) : 0;
    }
}
