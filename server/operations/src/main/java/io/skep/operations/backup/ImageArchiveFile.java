package io.skep.operations.backup;

import io.skep.common.text.ByteSizes;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;

/** The file in which an image waits for restic. It fails before it fills its disk. */
public final class ImageArchiveFile extends OutputStream {
    private static final long FREE_BYTES_MIN = 512 << 20;

    private final OutputStream file;
    private final FileStore disk;
    private final String shortage;

    private ImageArchiveFile(Path path, String shortage) throws IOException {
        this.disk = Files.getFileStore(Objects.requireNonNull(path.getParent()));
        this.file = Files.newOutputStream(path);
        this.shortage = shortage;
    }

    /** Creates the file; {@code owner} names the node with the disk, such as "the manager". */
    public static OutputStream create(Path path, String owner, String image) throws IOException {
        String shortage =
                owner + " needs disk space for image " + image + ", and " + ByteSizes.format(FREE_BYTES_MIN) + " more";
        return new BufferedOutputStream(new ImageArchiveFile(path, shortage), 1 << 20);
    }

    @Override
    public void write(int value) throws IOException {
        write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] piece, int offset, int length) throws IOException {
        if (disk.getUsableSpace() < FREE_BYTES_MIN) {
            throw new IOException(shortage);
        }
        file.write(piece, offset, length);
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
