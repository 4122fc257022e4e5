package io.skep.node;

import io.skep.certs.PrivateFiles;
import io.skep.common.SupportedReleases;
import io.skep.store.FeatureLevel;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/**
 * A manager's copy of the feature level that its cluster uses, so that a downgraded daemon refuses to start before it
 * touches any data. It is kept unencrypted beside the Raft log and removed with it.
 */
public final class FeatureLevelFile {
    private final Path file;

    public FeatureLevelFile(Path dataRoot) {
        this.file = new SwarmDirectory(dataRoot).raft().resolve("feature-level");
    }

    /** Fails if this release is too old for the cluster. */
    public void requireSupported() throws IOException {
        int level = read();
        if (level > SupportedReleases.LEVEL) {
            throw new IOException(FeatureLevel.tooNewMessage(level));
        }
    }

    void raiseTo(int level) throws IOException {
        if (level > read()) {
            PrivateFiles.write(file, (level + "\n").getBytes(StandardCharsets.US_ASCII), PrivateFiles.Readers.EVERYONE);
        }
    }

    private int read() throws IOException {
        try {
            return Integer.parseInt(
                    Files.readString(file, StandardCharsets.ISO_8859_1).strip());
        } catch (NoSuchFileException | NumberFormatException _) {
            // The Raft log has the level too, and a manager that is too old stops there.
            return 0;
        }
    }
}
