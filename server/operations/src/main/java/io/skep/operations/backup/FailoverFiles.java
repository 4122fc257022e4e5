package io.skep.operations.backup;

import com.google.protobuf.ByteString;
import io.skep.apitypes.stack.StackFiles;
import io.skep.common.volume.MountLabels;
import io.skep.wire.SavedPaths;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;

/**
 * Decides which stored files of a stack the node that has taken over needs, and packs them for a {@link PathRestorer}.
 */
final class FailoverFiles {
    private static final SavedPaths.Parent PARENT =
            SavedPaths.Parent.newBuilder().setMode(0755).build();

    private final Map<String, StackFiles.File> files = new TreeMap<>();
    private final String directory;
    private final Instant storedAt;

    /** @param data the node's host paths with data, whose files come with their copies */
    FailoverFiles(StackFiles project, Instant storedAt, List<String> data) {
        this.directory = project.origin().directory();
        this.storedAt = storedAt;
        for (StackFiles.File file : project.files()) {
            String path =
                    MountLabels.normalized(file.path().startsWith("/") ? file.path() : directory + "/" + file.path());
            if (file.kind() != StackFiles.Kind.SHELL
                    && data.stream().noneMatch(each -> MountLabels.isWithin(path, each))) {
                files.put(path, file);
            }
        }
    }

    List<String> paths() {
        return List.copyOf(files.keySet());
    }

    /** Returns the files that are absent from what the node has, or outdated there. */
    SavedPaths changes(SavedPaths present) throws IOException {
        SavedPaths.Builder changes = SavedPaths.newBuilder();
        for (Map.Entry<String, StackFiles.File> each : files.entrySet()) {
            String path = each.getKey();
            if (present.getAbsentList().contains(path) || isOutdated(present, path, each.getValue())) {
                List<String> names = List.of(path.substring(1).split("/", -1));
                changes.addEntriesBuilder()
                        .setPath(path)
                        .addAllParents(Collections.nCopies(names.size() - 1, PARENT))
                        .setTar(archive(names.getLast(), each.getValue()));
            }
        }
        return changes.build();
    }

    /** A newer file is the owner's edit, and one outside the project may serve other apps. */
    private boolean isOutdated(SavedPaths present, String path, StackFiles.File file) throws IOException {
        for (SavedPaths.Entry entry : present.getEntriesList()) {
            if (entry.getPath().equals(path) && MountLabels.isWithin(path, directory)) {
                try (TarArchiveInputStream tar =
                        new TarArchiveInputStream(entry.getTar().newInput())) {
                    TarArchiveEntry header = tar.getNextEntry();
                    return header != null
                            && header.getLinkFlag() == TarArchiveEntry.LF_NORMAL
                            && header.getLastModifiedTime().toInstant().isBefore(storedAt)
                            && !ByteString.copyFrom(
                                            tar.readNBytes(file.content().size() + 1))
                                    .equals(file.content());
                }
            }
        }
        return false;
    }

    private ByteString archive(String name, StackFiles.File file) throws IOException {
        TarArchiveEntry header = new TarArchiveEntry(name);
        header.setSize(file.content().size());
        header.setModTime(FileTime.from(storedAt));
        // The real mode of a Compose file is not stored, and it may have passwords.
        header.setMode(file.kind() == StackFiles.Kind.COMPOSE ? 0600 : file.mode() & 0777);
        ByteString.Output bytes = ByteString.newOutput();
        try (TarArchiveOutputStream tar = new TarArchiveOutputStream(bytes, StandardCharsets.UTF_8.name())) {
            tar.setLongFileMode(TarArchiveOutputStream.LONGFILE_POSIX);
            tar.putArchiveEntry(header);
            file.content().writeTo(tar);
            tar.closeArchiveEntry();
        }
        return bytes.toByteString();
    }
}
