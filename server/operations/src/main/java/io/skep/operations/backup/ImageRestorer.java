package io.skep.operations.backup;

import io.skep.apitypes.backup.RestoredParts;
import io.skep.backup.app.AppSnapshots;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.common.EngineException;
import io.skep.common.image.UpdatedImages;
import io.skep.image.Images;
import io.skep.image.SpareImages;
import io.skep.wire.AppBackup;
import io.skep.wire.BackupRepository;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Loads the images that no registry has from the repository. Other nodes then fetch them from this one. */
public final class ImageRestorer {
    private final Images store;
    private final SpareImages images;
    private final ResticDirectories directories;

    public ImageRestorer(Images store, ResticDirectories directories) {
        this.store = store;
        this.images = store.spares();
        this.directories = directories;
    }

    public RestoredParts restore(RestoredParts.ImageRequest request) throws IOException, InterruptedException {
        List<String> restored = new ArrayList<>();
        List<String> warnings = new ArrayList<>();
        BackupRepository repository = RepositoryAccesses.repository(request.repository()).toBuilder()
                .setReadOnly(request.rehearsal())
                .build();
        try (Restic restic = new Restic(repository, directories)) {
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
                    read(
                            restic,
                            snapshots,
                            image.digest(),
                            archive ->
                                    images.restore(archive, image.digest(), names(image.reference(), image.tagged())));
                    restored.add(image.reference());
                } catch (IOException | EngineException e) {
                    warnings.add(failure + e.getMessage() + "; build or load it on this node");
                }
            }
        }
        return new RestoredParts(restored, warnings);
    }

    /** Loads those of a stack's images that this node lacks, without names. */
    void fetch(BackupRepository repository, List<AppBackup.Image> saved) throws IOException, InterruptedException {
        try (Restic restic = new Restic(repository, directories)) {
            for (AppBackup.Image image : saved) {
                if (!store.queries().has(image.getDigest())) {
                    read(
                            restic,
                            restic.snapshots(),
                            image.getDigest(),
                            archive -> images.restoreVersion(archive, image.getDigest()));
                }
            }
        }
    }

    /** Moves the tags to the images from {@link #fetch}. */
    void giveNames(List<AppBackup.Image> saved) {
        for (AppBackup.Image image : saved) {
            names(image.getReference(), image.getTagged()).forEach(name -> store.restoreName(image.getDigest(), name));
        }
    }

    private static List<String> names(String reference, boolean tagged) {
        return tagged ? List.of(reference, UpdatedImages.withoutDigest(reference)) : List.of(reference);
    }

    private interface ArchiveReader {
        void read(InputStream archive) throws IOException, InterruptedException;
    }

    private void read(Restic restic, List<ResticSnapshot> snapshots, String digest, ArchiveReader reader)
            throws IOException, InterruptedException {
        ResticSnapshot snapshot = AppSnapshots.findImage(snapshots, digest)
                .orElseThrow(() -> new IOException("the repository has no snapshot of image " + digest));
        var _ = directories.withStaging(staging -> {
            try (InputStream archive =
                    new BufferedInputStream(Files.newInputStream(restic.restoreEntry(snapshot.id(), staging)))) {
                reader.read(archive);
            }
            return staging;
        });
    }
}
