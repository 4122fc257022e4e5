package io.skep.backup.restic;

import io.skep.certs.PrivateFiles;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.locks.ReentrantLock;

/**
 * The directories of a node for its work with restic.
 *
 * @param credentials on a tmpfs; holds the credential files of running commands
 * @param cache restic's cache of encrypted metadata
 * @param staging on the data disk; holds images and the shipped files on their way to or from the repository
 */
public record ResticDirectories(Path credentials, Path cache, Path staging) {
    /** Static, because the whole process shares one staging directory. */
    private static final ReentrantLock STAGING = new ReentrantLock();

    public static ResticDirectories of(Path dataRoot, Path execRoot) {
        return new ResticDirectories(
                execRoot.resolve("restic"), dataRoot.resolve("restic/cache"), dataRoot.resolve("restic/staging"));
    }

    /** Returns the directory for single paths that cannot be staged beside their volume. */
    public Path pathStaging() {
        return staging.resolveSibling("paths");
    }

    /** Returns the directory for the copies of busy files between the two passes of a backup. */
    public Path captures() {
        return staging.resolveSibling("captures");
    }

    /**
     * Returns the directory for the encrypted archives of the apps' files, which are kept while those do not change.
     */
    public Path sealed() {
        return staging.resolveSibling("sealed");
    }

    /** Deletes the credential and staging files that a killed daemon left behind. */
    public void clean() throws IOException {
        AtomicFiles.deleteTree(credentials);
        AtomicFiles.deleteTree(staging);
        AtomicFiles.deleteTree(pathStaging());
        AtomicFiles.deleteTree(captures());
    }

    /** Work in the staging directory. */
    public interface StagingUser<T> {
        T use(Path directory) throws IOException, InterruptedException;
    }

    /** Lends the staging directory, which is empty before and afterwards. */
    public <T> T withStaging(StagingUser<T> user) throws IOException, InterruptedException {
        STAGING.lockInterruptibly();
        try {
            AtomicFiles.deleteTree(staging);
            PrivateFiles.createDirectory(staging);
            try {
                return user.use(staging);
            } finally {
                AtomicFiles.deleteTree(staging);
            }
        } finally {
            STAGING.unlock();
        }
    }
}
