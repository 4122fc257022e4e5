package io.skep.engine.file;

import io.skep.common.files.VolumeEntry;
import io.skep.linux.FileStatus;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.attribute.FileTime;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;

/** Copies the tar archive of a directory's content, and gives that directory another name. */
public final class RebasedArchive {
    private static final byte[] NO_CAPABILITY = {};

    private RebasedArchive() {}

    /** Copies an archive whose names all start with a prefix, and which has no entry for the directory itself. */
    public static void copy(InputStream in, String prefix, VolumeEntry directory, String name, OutputStream out)
            throws IOException {
        TarOutput tar = new TarOutput(out, true);
        tar.begin(
                status(directory.mode(), directory.uid(), directory.gid(), 0, FileTime.from(directory.modified())),
                name + "/",
                TarConstants.LF_DIR,
                "",
                NO_CAPABILITY);
        TarArchiveInputStream entries = TreeArchive.entries(in);
        byte[] bytes = new byte[64 << 10];
        for (TarArchiveEntry entry = TreeArchive.next(entries); entry != null; entry = TreeArchive.next(entries)) {
            String path = TreeArchive.name(entry.getName());
            if (!path.startsWith(prefix)) {
                throw new IOException("invalid tar archive: " + path + " is not in " + prefix);
            }
            tar.begin(
                    status(
                            FileStatus.TYPE_REGULAR | (entry.getMode() & 07777),
                            entry.getLongUserId(),
                            entry.getLongGroupId(),
                            entry.getSize(),
                            entry.getLastModifiedTime()),
                    name + "/" + path.substring(prefix.length()),
                    entry.getLinkFlag(),
                    TreeArchive.name(entry.getLinkName()),
                    NO_CAPABILITY);
            for (int length = entries.read(bytes); length >= 0; length = entries.read(bytes)) {
                tar.write(bytes, length);
            }
        }
        tar.finish();
    }

    private static TreeArchive.Status status(int mode, long uid, long gid, long sizeBytes, FileTime modified) {
        return new TreeArchive.Status(mode, uid, gid, sizeBytes, modified, 0, 0, 1, 0, 0);
    }
}
