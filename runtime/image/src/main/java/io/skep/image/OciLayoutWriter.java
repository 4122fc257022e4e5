package io.skep.image;

import com.google.common.io.CountingOutputStream;
import io.skep.common.image.MediaTypes;
import io.skep.containerd.ContentStore;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.OciJson;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;

/** Writes images as a tar archive in the OCI image layout. The output is deterministic. */
final class OciLayoutWriter {
    static final String BLOBS = "blobs/sha256/";
    static final String NAME_ANNOTATION = "io.containerd.image.name";
    static final String TAG_ANNOTATION = "org.opencontainers.image.ref.name";
    private static final int FILE_MODE = 0444;
    private static final int DIRECTORY_MODE = 0755;
    private static final int RECORD_BYTES = 512;

    private final ContentStore contents;
    private final CountingOutputStream out;
    private final Set<String> written = new HashSet<>();
    private final List<Object> index = new ArrayList<>();
    private final List<Object> lists = new ArrayList<>();

    OciLayoutWriter(ContentStore contents, OutputStream out) throws IOException {
        this.contents = contents;
        this.out = new CountingOutputStream(out);
        writeDirectory("blobs/");
        writeDirectory(BLOBS);
    }

    /** The library writes only the headers: it would pass a file's data on in pieces of 512 bytes. */
    private void writeHeader(TarArchiveEntry entry) throws IOException {
        TarArchiveOutputStream tar = new TarArchiveOutputStream(out, StandardCharsets.UTF_8.name());
        tar.setLongFileMode(TarArchiveOutputStream.LONGFILE_POSIX);
        tar.setBigNumberMode(TarArchiveOutputStream.BIGNUMBER_POSIX);
        tar.putArchiveEntry(entry);
    }

    private void endFile() throws IOException {
        out.write(new byte[Math.floorMod(-out.getCount(), RECORD_BYTES)]);
    }

    static String path(String digest) {
        return BLOBS + digest.substring(digest.indexOf(':') + 1);
    }

    private void writeDirectory(String name) throws IOException {
        TarArchiveEntry entry = new TarArchiveEntry(name);
        entry.setMode(DIRECTORY_MODE);
        entry.setModTime(0);
        writeHeader(entry);
    }

    private void beginFile(String name, long size) throws IOException {
        TarArchiveEntry entry = new TarArchiveEntry(name);
        entry.setMode(FILE_MODE);
        entry.setModTime(0);
        entry.setSize(size);
        writeHeader(entry);
    }

    private void writeJson(String name, Object value) throws IOException {
        byte[] bytes = OciJson.write(value);
        beginFile(name, bytes.length);
        out.write(bytes);
        endFile();
    }

    /** Writes a blob unless the archive already contains it. */
    void writeBlob(ContentDescriptor content) throws IOException {
        if (written.add(content.digest())) {
            beginFile(path(content.digest()), content.size());
            long start = out.getCount();
            contents.copy(content.digest(), out);
            if (out.getCount() - start != content.size()) {
                throw new IOException("blob " + content.digest() + " has " + (out.getCount() - start)
                        + " bytes instead of " + content.size() + "; remove its image, and pull or load it again");
            }
            endFile();
        }
    }

    /** Writes the manifest, configuration and layers of one platform. */
    void writeImage(ContentDescriptor target, ImageDocument.Manifest manifest, List<Reference> names)
            throws IOException {
        writeBlob(target);
        for (ContentDescriptor child : manifest.children()) {
            writeBlob(child);
        }
        Map<String, Object> list = new LinkedHashMap<>();
        list.put("Config", path(manifest.config().digest()));
        list.put("RepoTags", names.stream().map(Reference::familiar).toList());
        list.put(
                "Layers",
                manifest.layers().stream().map(layer -> path(layer.digest())).toList());
        lists.add(list);
    }

    /** Adds a manifest or index to index.json. */
    void addIndexEntry(ContentDescriptor target, List<Reference> names) {
        if (names.isEmpty()) {
            index.add(target.toJson());
        }
        for (Reference name : names) {
            Map<String, String> annotations = new TreeMap<>();
            annotations.put(NAME_ANNOTATION, name.canonical());
            annotations.put(TAG_ANNOTATION, name.tag());
            index.add(new ContentDescriptor(
                            target.mediaType(), target.digest(), target.size(), annotations, Optional.empty())
                    .toJson());
        }
    }

    /** @param withLists whether to add {@code manifest.json} for readers without OCI layout support */
    void finish(boolean withLists) throws IOException {
        if (withLists) {
            writeJson("manifest.json", lists);
        }
        writeJson("oci-layout", Map.of("imageLayoutVersion", "1.0.0"));
        Map<String, Object> layout = new LinkedHashMap<>();
        layout.put("schemaVersion", 2);
        layout.put("mediaType", MediaTypes.OCI_INDEX);
        layout.put("manifests", index);
        writeJson("index.json", layout);
        out.write(new byte[2 * RECORD_BYTES]);
        out.flush();
    }
}
