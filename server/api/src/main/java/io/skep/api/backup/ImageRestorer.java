package io.skep.api.backup;

import io.skep.apitypes.backup.RestoredParts;
import io.skep.backup.app.AppSnapshots;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.common.EngineException;
import io.skep.common.image.UpdatedImages;
import io.skep.image.SpareImages;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Loads the images that no registry has from the repository. Other nodes then fetch them from this one. */
final class ImageRestorer {
    private final SpareImages images;
    private final ResticDirectories directories;

    ImageRestorer(SpareImages images, ResticDirectories directories) {
        this.images = images;
        this.directories = directories;
    }

    RestoredParts restore(RestoredParts.ImageRequest request) throws IOException, InterruptedException {
        List<String> restored = new ArrayList<>();
        List<String> warnings = new ArrayList<>();
        try (Restic restic = new Restic(BackupSettingsJson.repository(request.repository()), directories)) {
            List<ResticSnapshot> snapshots = List.of();
            for (RestoredParts.Image image : request.images()) {
                String failure = "image " + UpdatedImages.shortName(image.reference()) + " is not restored: ";
                Optional<SpareImages.Stored> present = images.find(image.reference());
                if (present.isPresent()) {
                    if (!present.get().digest().equals(image.digest())
                            && !image.reference().contains("@")) {
                        warnings.add(failure + "this node has another version with that tag, which its services get");
                    }
                    continue;
                }
                if (snapshots.isEmpty()) {
                    snapshots = restic.snapshots();
                }
                try {
                    load(restic, snapshots, image);
                    restored.add(image.reference());
                } catch (IOException | EngineException e) {
                    warnings.add(failure + e.getMessage() + "; build or load it on this node");
                }
            }
        }
        return new RestoredParts(restored, warnings);
    }

    private void load(Restic restic, List<ResticSnapshot> snapshots, RestoredParts.Image image)
            throws IOException, InterruptedException {
        ResticSnapshot snapshot = snapshots.reversed().stream()
                .filter(each -> each.tag().equals(AppSnapshots.imageTag(image.digest())))
                .findFirst()
                .orElseThrow(() -> new IOException("the repository has no snapshot of it"));
        List<String> names = image.tagged()
                ? List.of(image.reference(), UpdatedImages.withoutDigest(image.reference()))
                : List.of(image.reference());
        var _ = directories.withStaging(staging -> {
            try (InputStream archive =
                    new BufferedInputStream(Files.newInputStream(restic.restoreEntry(snapshot.id(), staging)))) {
                images.restore(archive, image.digest(), names);
            }
            return staging;
        });
    }
}
