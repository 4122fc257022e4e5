package io.skep.backup.app;

import io.skep.backup.restic.OwnerEncryption;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.restic.SnapshotFacts;
import io.skep.wire.AppBackup;
import io.skep.wire.BackupSettings;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The snapshots that complete a backup of the cluster state. An image is saved once, and stays while a backup of the
 * state names it. A stack's files are saved in each run, and expire like a volume's snapshots.
 */
public final class AppSnapshots {
    public static final int FILES_BYTES_MAX = 4 << 20;
    static final String FILES_NAME = "files.age";

    private static final String IMAGE = "app-image=";
    private static final String FILES = "app-files=";

    private AppSnapshots() {}

    public static String imageTag(String digest) {
        return IMAGE + digest;
    }

    /** Returns the digest of the image that a snapshot has. */
    public static Optional<String> digest(ResticSnapshot snapshot) {
        return Optional.of(snapshot.tag())
                .filter(tag -> tag.startsWith(IMAGE))
                .map(tag -> tag.substring(IMAGE.length()));
    }

    /** Returns the newest snapshot of an image. */
    public static Optional<ResticSnapshot> findImage(List<ResticSnapshot> all, String digest) {
        return all.reversed().stream()
                .filter(each -> each.tag().equals(imageTag(digest)))
                .findFirst();
    }

    public static String filesTag(String stack) {
        return FILES + SnapshotFacts.sanitize(stack);
    }

    public static boolean includes(ResticSnapshot snapshot) {
        return snapshot.tag().startsWith(IMAGE) || snapshot.tag().startsWith(FILES);
    }

    /** Returns the tags by which a backup of the state keeps these apps' images, each after a comma. */
    public static String keepTags(List<AppBackup> apps) {
        return digests(apps).distinct().map(digest -> ",keep=" + digest).collect(Collectors.joining());
    }

    private static Stream<String> digests(List<AppBackup> apps) {
        return apps.stream().flatMap(app -> app.getImagesList().stream()).map(AppBackup.Image::getDigest);
    }

    /** Returns the tags of the snapshots that an app's record relies on. */
    public static Stream<String> tags(AppBackup app) {
        return Stream.concat(
                digests(List.of(app)).map(AppSnapshots::imageTag),
                app.hasDirectory() ? Stream.of(filesTag(app.getName())) : Stream.empty());
    }

    /**
     * Returns the snapshots of the images that nothing names. Those after the last state belong to a run in progress.
     *
     * @param kept what retention keeps otherwise, oldest first
     */
    public static List<ResticSnapshot> unusedImages(List<ResticSnapshot> kept, List<AppBackup> current) {
        Set<String> needed = Stream.concat(
                        digests(current), kept.stream().flatMap(each -> each.facts().kept().stream()))
                .map(AppSnapshots::imageTag)
                .collect(Collectors.toSet());
        return kept.reversed().stream()
                .dropWhile(each -> !each.tag().equals(ResticSnapshot.STATE))
                .filter(each -> each.tag().startsWith(IMAGE) && !needed.contains(each.tag()))
                .toList();
    }

    /** Returns the serialized {@code SavedPaths} of a snapshot. */
    public static byte[] readFiles(Restic restic, ResticSnapshot snapshot, BackupSettings settings)
            throws IOException, InterruptedException {
        return decrypt(restic.dump(snapshot.id(), FILES_NAME, 2 * FILES_BYTES_MAX), snapshot, settings);
    }

    static byte[] decrypt(byte[] file, ResticSnapshot snapshot, BackupSettings settings) throws IOException {
        byte[] content = OwnerEncryption.decrypt(file, settings);
        if (content == null) {
            throw new IOException("snapshot " + snapshot.shortId() + " was encrypted with another password");
        }
        return content;
    }
}
