package io.skep.common.files;

import io.skep.common.files.FileTree.Entry;
import io.skep.common.files.FileTree.Part;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HexFormat;
import java.util.List;

/** Encodes the index of a {@link FileTree}. The encoding is stored, and determines the tree's name. */
public final class FileTreeWriter {
    private FileTreeWriter() {}

    /** Returns the index of entries that are in the order of {@link FileTree#compare}. */
    public static byte[] index(List<Part> parts, List<Entry> entries) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            out.writeUTF(FileTree.MAGIC);
            out.writeInt(parts.size());
            for (Part part : parts) {
                out.write(binary(part.digest()));
                out.writeInt(part.size());
            }
            out.writeInt(entries.size());
            for (Entry entry : entries) {
                out.writeByte(entry.kind().code);
                out.writeUTF(entry.path());
                out.writeShort(entry.mode());
                switch (entry.kind()) {
                    case FILE -> {
                        out.writeLong(entry.size());
                        out.write(binary(entry.digest()));
                    }
                    case SYMLINK -> out.writeUTF(entry.target());
                    case DIRECTORY -> {}
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes.toByteArray();
    }

    private static byte[] binary(String digest) {
        return HexFormat.of().parseHex(digest, "sha256:".length(), digest.length());
    }
}
