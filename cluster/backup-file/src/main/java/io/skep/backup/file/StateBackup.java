package io.skep.backup.file;

import com.google.protobuf.InvalidProtocolBufferException;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.common.SupportedReleases;
import io.skep.common.Times;
import io.skep.common.text.ByteSizes;
import io.skep.store.ClusterState;
import io.skep.store.FeatureLevel;
import io.skep.store.StateExport;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.BackupHeader;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.RootCA;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Objects;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import java.util.zip.ZipException;

/**
 * The content of a backup file before encryption: the line {@code skep-backup/1}, then a gzip stream with a
 * {@link BackupHeader} and a snapshot of the store. It contains all secrets and the key of the swarm CA.
 */
public record StateBackup(BackupHeader header, ClusterState state) {
    /** The limit of the compressed content, which is held in memory. */
    public static final int BYTES_MAX = 60 << 20;

    private static final String NAME = "skep-backup/";
    private static final String FIRST_LINE = NAME + "1\n";

    /** Creates a backup of a state that a manager has just read. */
    public static StateBackup of(ClusterState state, String managerId, boolean withQuorum, Instant now) {
        return new StateBackup(
                BackupHeader.newBuilder()
                        .setCreatedAt(Times.of(now.truncatedTo(ChronoUnit.SECONDS)))
                        .setManagerId(managerId)
                        .setFeatureLevel(FeatureLevel.inUse(state))
                        .setWithoutQuorum(!withQuorum)
                        .build(),
                state);
    }

    public Instant createdAt() {
        return Times.of(header.getCreatedAt());
    }

    public Cluster cluster() {
        return Objects.requireNonNull(state.cluster());
    }

    /** Returns one line that says where and when the backup was made. */
    public String origin() {
        Node manager = state.nodes().get(header.getManagerId());
        return "cluster " + cluster().getId() + " at " + createdAt() + ", from manager "
                + (manager == null ? header.getManagerId() : DisplayFormat.name(manager))
                + (header.getWithoutQuorum() ? " without a quorum" : "");
    }

    public byte[] encode() throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        bytes.writeBytes(FIRST_LINE.getBytes(StandardCharsets.US_ASCII));
        try (OutputStream out = new BufferedOutputStream(new GZIPOutputStream(bytes))) {
            header.writeDelimitedTo(out);
            StateExport.write(state, out);
        }
        if (bytes.size() > BYTES_MAX) {
            throw new IOException("the compressed cluster state exceeds the backup limit of "
                    + ByteSizes.format(BYTES_MAX) + "; lower --task-history-limit or remove unused objects");
        }
        return bytes.toByteArray();
    }

    /** Reads a backup to its end, and checks that a manager can be built from it. */
    public static StateBackup decode(InputStream content) throws IOException {
        String line = new String(content.readNBytes(FIRST_LINE.length()), StandardCharsets.ISO_8859_1);
        if (!line.equals(FIRST_LINE)) {
            throw new IOException(
                    line.startsWith(NAME)
                            ? "the backup has a newer format than this version of Skep reads; upgrade Skep"
                            : "the content is not a Skep backup");
        }
        try {
            InputStream in = new BufferedInputStream(new GZIPInputStream(content));
            BackupHeader header = BackupHeader.parseDelimitedFrom(in);
            if (header != null && header.getFeatureLevel() > SupportedReleases.LEVEL) {
                throw new IOException("the backup has a newer format: it uses feature level " + header.getFeatureLevel()
                        + ", and this version of Skep supports level " + SupportedReleases.LEVEL + "; upgrade Skep");
            }
            ClusterState state = StateExport.read(in);
            // The last read verifies gzip's checksum.
            if (header == null || in.read() >= 0 || state.cluster() == null) {
                throw new EOFException();
            }
            StateBackup backup = new StateBackup(header, state);
            var _ = authority(backup.cluster());
            return backup;
        } catch (EOFException | ZipException | InvalidProtocolBufferException e) {
            throw new IOException("the backup is truncated or damaged; use another copy or an earlier backup", e);
        } catch (CredentialException e) {
            throw new IOException("the swarm CA in the backup is unusable: " + e.getMessage(), e);
        }
    }

    /** Omits the state, which contains secrets. */
    @Override
    public String toString() {
        return "StateBackup[" + createdAt() + "]";
    }

    /** Returns the CA that signs a cluster's node certificates, also during a root rotation. */
    public static RootCertificateAuthority authority(Cluster cluster) throws CredentialException {
        RootCA root = cluster.getRootCa();
        RootCertificateAuthority current = RootCertificateAuthority.load(root.getCaCert(), root.getCaKey());
        if (root.getRootRotation().getCaKey().isEmpty()) {
            return current;
        }
        RootCertificateAuthority next = RootCertificateAuthority.load(
                root.getRootRotation().getCaCert(), root.getRootRotation().getCaKey());
        return current.rotatingTo(next, current.crossSign(next.trustRoot()));
    }

    /** Returns where the key of the backups in a directory is, unless the cluster is autolocked. */
    public static Path keyFileOf(Path directory) {
        return directory.resolveSibling(directory.getFileName() + ".key");
    }
}
