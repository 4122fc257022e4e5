package io.skep.operations.project;

import io.skep.backup.app.AppSnapshots;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.common.EngineException;
import io.skep.engine.Engine;
import io.skep.linux.AtomicFiles;
import io.skep.wire.ProjectRecipe;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Fetches the data and the images of a recipe. */
final class RecipeDownloads {
    private final Engine engine;
    private final Restic restic;
    private final Map<String, String> images;
    private @Nullable List<ResticSnapshot> snapshots;

    /** @param images the IDs of images' snapshots, by digest; the others are looked up */
    RecipeDownloads(Engine engine, Restic restic, Map<String, String> images) {
        this.images = images;
        this.engine = engine;
        this.restic = restic;
    }

    private List<ResticSnapshot> snapshots() throws IOException, InterruptedException {
        if (snapshots == null) {
            snapshots = restic.snapshots();
        }
        return snapshots;
    }

    Restic restic() {
        return restic;
    }

    /** Returns the disk space that a restore of some data needs. */
    long bytes(ProjectRecipe.Data data) throws IOException, InterruptedException {
        if (data.getPath().isEmpty()) {
            return bytes(snapshot(data));
        }
        return data.getApparentBytes() > data.getBytes() && !restic.restoresHoles()
                ? data.getApparentBytes()
                : data.getBytes();
    }

    /** Returns the ID of the snapshot that has some data. */
    private String snapshot(ProjectRecipe.Data data) throws IOException, InterruptedException {
        return snapshots().stream()
                .filter(each -> each.hasId(data.getVerdict().getSnapshot()))
                .findFirst()
                .orElseThrow(() -> lost("snapshot " + data.getVerdict().getSnapshot() + " of " + data.getSource()))
                .id();
    }

    /** Returns the ID of the snapshot that has an image. */
    String snapshot(ProjectRecipe.Image image) throws IOException, InterruptedException {
        String known = images.get(image.getDigest());
        return known != null
                ? known
                : AppSnapshots.findImage(snapshots(), image.getDigest())
                        .orElseThrow(() -> lost("image " + image.getNames(0)))
                        .id();
    }

    private static IOException lost(String what) {
        return new IOException("the repository lacks " + what + ", or it is damaged; run \"skep backup check\"");
    }

    long bytes(String snapshot) throws IOException, InterruptedException {
        return restic.size(snapshot);
    }

    /** Restores and verifies a snapshot in a new directory, and returns its only entry. */
    Path download(String snapshot, Path directory) throws IOException, InterruptedException {
        return restic.restoreEntry(snapshot, Files.createDirectories(directory));
    }

    boolean has(ProjectRecipe.Image image) {
        return engine.images().queries().has(image.getId());
    }

    /** Loads an image, without giving it a tag. A backup of Skep 0.6.0 may name a registry instead. */
    void provide(ProjectRecipe.Image image, Path scratch) throws IOException, InterruptedException {
        if (image.getDigest().isEmpty()) {
            try {
                engine.images()
                        .distribution()
                        .pull(image.getPullReference(), image.getPlatform(), image.getRegistryAuth(), _ -> {});
            } catch (EngineException e) {
                throw new IOException("failed to pull " + image.getPullReference() + ": " + e.text(), e);
            }
            return;
        }
        try (InputStream archive = new BufferedInputStream(Files.newInputStream(download(snapshot(image), scratch)))) {
            engine.images().spares().restoreVersion(archive, image.getDigest());
        } finally {
            AtomicFiles.deleteTree(scratch);
        }
    }
}
