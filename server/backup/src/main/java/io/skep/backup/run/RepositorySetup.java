package io.skep.backup.run;

import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticException;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.state.StateBackup;
import io.skep.wire.BackupRepository;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The uses of a repository that take the administrator's password: preparing it, and reading a cluster's state. */
public final class RepositorySetup {
    private static final int NODE_PASSWORD_BYTES = 32;

    private final ResticDirectories directories;

    public RepositorySetup(ResticDirectories directories) {
        this.directories = directories;
    }

    /**
     * Opens a repository, or creates it, and makes sure that it has a restic key for the nodes.
     *
     * @param nodePassword the password of the nodes' key so far, or empty
     * @return the repository with the nodes' key instead of the administrator's
     */
    public BackupRepository prepare(BackupRepository repository, String nodePassword)
            throws IOException, InterruptedException {
        try (Restic restic = new Restic(repository, directories)) {
            try {
                var _ = restic.keyId();
            } catch (ResticException e) {
                if (!e.isRepositoryMissing()) {
                    throw e;
                }
                restic.init();
            }
            if (!nodePassword.isEmpty()) {
                try {
                    return withKey(repository, nodePassword);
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
            return withKey(repository, password);
        }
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
                throw new IOException("the repository holds several clusters; choose one with --cluster: "
                        + String.join(", ", clusters));
            }
            ResticSnapshot snapshot = ResticSnapshot.latest(states, notAfter)
                    .orElseThrow(() -> new IOException("the repository has no backup of "
                            + (clusterId.isEmpty() ? "a cluster state" : "cluster " + clusterId)
                            + (states.isEmpty() ? "" : " from " + notAfter + " or earlier")));
            return restic.dump(snapshot.id(), BackupRunner.STATE_FILE, StateBackup.BYTES_MAX + (1 << 20));
        }
    }
}
