package io.skep.backup.run;

import io.skep.backup.content.SnapshotSeries;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticException;
import io.skep.backup.restic.ResticLocation;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.control.project.ProjectBackups;
import io.skep.wire.BackupRepository;
import io.skep.wire.BackupSettings;
import io.skep.wire.ProjectBackup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Repository operations that need the administrator's password: preparing it, and reading a cluster's state. */
public final class RepositorySetup {
    private static final Logger LOG = LoggerFactory.getLogger(RepositorySetup.class);
    private static final int NODE_PASSWORD_BYTES = 32;

    private final ResticDirectories directories;

    /**
     * A repository that is ready for backups.
     *
     * @param forNodes with the nodes' key instead of the administrator's
     */
    public record Prepared(BackupRepository forNodes, boolean created) {}

    public RepositorySetup(ResticDirectories directories) {
        this.directories = directories;
    }

    /**
     * Opens or creates a repository, and ensures that it has a restic key for the nodes.
     *
     * @param before the previously configured repository, with the nodes' key; empty if there was none
     */
    public Prepared prepare(BackupRepository repository, BackupRepository before)
            throws IOException, InterruptedException {
        try (Restic restic = new Restic(repository, directories)) {
            boolean created = false;
            try {
                restic.open();
            } catch (ResticException e) {
                if (!e.isRepositoryMissing()) {
                    throw e;
                }
                restic.init();
                created = true;
            }
            if (!created && !before.getPassword().isEmpty()) {
                // This takes no lock, so a restore works despite the lock of a manager that was lost while it pruned.
                BackupRepository same = repository.toBuilder()
                        .setPassword(before.getPassword())
                        .setKeyId(before.getKeyId())
                        .build();
                try (Restic forNodes = new Restic(same, directories)) {
                    forNodes.open();
                    return new Prepared(same, false);
                } catch (ResticException e) {
                    if (!e.isWrongPassword()) {
                        throw e;
                    }
                }
            }
            byte[] random = new byte[NODE_PASSWORD_BYTES];
            new SecureRandom().nextBytes(random);
            String password = HexFormat.of().formatHex(random);
            restic.addKey(password);
            return new Prepared(withKey(repository, password), created);
        }
    }

    /**
     * Returns the records of the apps in a cluster's last backup, so that they can be restored from a repository that
     * it has used before.
     */
    public List<ProjectBackup> knownProjects(BackupSettings settings, String clusterId) throws InterruptedException {
        try (Restic restic = new Restic(settings.getRepository(), directories)) {
            List<ResticSnapshot> states = SnapshotSeries.select(restic.snapshots(), clusterId, ResticSnapshot.STATE);
            return states.isEmpty()
                    ? List.of()
                    : ProjectBackups.all(BackupRunner.open(restic, states.getLast(), settings));
        } catch (IOException e) {
            LOG.warn("backup: failed to read which apps the repository has: {}", e.getMessage());
            return List.of();
        }
    }

    /** Returns a repository that is marked as append-only if it refuses a deletion. */
    public BackupRepository withAppendOnly(BackupRepository repository, String clusterId)
            throws IOException, InterruptedException {
        if (repository.getReadOnly() || !ResticLocation.mayBeAppendOnly(repository.getLocation())) {
            return repository;
        }
        try (Restic restic = new Restic(repository, directories)) {
            return repository.toBuilder()
                    .setAppendOnly(restic.refusesDeletion(clusterId))
                    .build();
        }
    }

    /** Whether a repository is a directory on the file system that has this node's volumes. */
    public boolean isOnDataDisk(BackupRepository repository) throws IOException {
        // restic has created its cache in the data root by now.
        return ResticLocation.isDirectory(repository.getLocation())
                && Files.exists(directories.cache())
                && Files.getAttribute(Path.of(repository.getLocation()), "unix:dev")
                        .equals(Files.getAttribute(directories.cache(), "unix:dev"));
    }

    private BackupRepository withKey(BackupRepository repository, String password)
            throws IOException, InterruptedException {
        BackupRepository.Builder forNodes = repository.toBuilder().setPassword(password);
        try (Restic restic = new Restic(forNodes.build(), directories)) {
            return forNodes.setKeyId(restic.keyId()).build();
        }
    }

    /**
     * Returns the latest backup of a cluster's state, as an age file that the repository's password decrypts.
     *
     * @param clusterId empty if the repository holds only one cluster
     * @param notAfter null for no limit
     */
    public byte[] readState(BackupRepository repository, String clusterId, @Nullable Instant notAfter)
            throws IOException, InterruptedException {
        try (Restic restic = new Restic(repository, directories)) {
            List<ResticSnapshot> states = restic.snapshots().stream()
                    .filter(each -> each.tag().equals(ResticSnapshot.STATE)
                            && (clusterId.isEmpty() || each.clusterId().equals(clusterId)))
                    .toList();
            List<String> clusters =
                    states.stream().map(ResticSnapshot::clusterId).distinct().toList();
            if (clusters.size() > 1) {
                throw new IOException("the repository holds several clusters; choose one with "
                        + clusters.stream()
                                .map(id -> BackupRunner.clusterOption(states.stream()
                                        .filter(each -> each.clusterId().equals(id))
                                        .toList()))
                                .collect(Collectors.joining(" or ")));
            }
            ResticSnapshot snapshot = ResticSnapshot.latest(states, notAfter)
                    .orElseThrow(() -> new IOException("the repository has no backup of "
                            + (clusterId.isEmpty() ? "a cluster state" : "cluster " + clusterId)
                            + (states.isEmpty() ? "" : " from " + notAfter + " or earlier")));
            return restic.dump(snapshot.id(), BackupRunner.STATE_FILE, BackupRunner.STATE_FILE_BYTES_MAX);
        }
    }
}
