package io.skep.image;

import io.skep.common.EngineException;
import io.skep.common.image.MediaTypes;
import io.skep.containerd.ContentStore;
import io.skep.containerd.LayerStore;
import io.skep.containerd.Lease;
import io.skep.image.ImageStore.NameRecord;
import io.skep.image.ImageStore.ResolvedImage;
import io.skep.image.ImageStore.Variant;
import io.skep.image.distribution.Repository;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageConfig;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.OciJson;
import io.skep.image.oci.OciPlatform;
import io.skep.image.oci.Reference;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.function.Consumer;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;

/**
 * Saves, loads and imports image archives ({@code docker save}, {@code docker load}, {@code docker import}).
 *
 * <p>Like Docker 25 and later, it writes both formats into one archive: the OCI image layout, and {@code manifest.json}
 * for older readers. It reads either.
 *
 * <p>No path in an archive is ever used as a file system path. Each file is streamed into the content store under a
 * lease and addressed by its digest; references are resolved only after the whole archive has been read. Unreferenced
 * blobs are collected when the lease ends. Small files that may be metadata are kept in memory, up to
 * {@link #METADATA_BYTES_MAX} in total.
 */
final class ImageArchives {
    private static final int SMALL_BYTES_MAX = ImageConfig.BYTES_MAX;
    private static final int METADATA_BYTES_MAX = 16 << 20;
    private static final int FILES_MAX = 20_000;
    private static final int LINKS_MAX = 8;
    private static final int INDEX_DEPTH_MAX = 3;

    /** Marks an index.json entry as a referrer, such as a signature, rather than an image. */
    private static final String REFERRER_ANNOTATION = "io.containerd.manifest.subject";

    private static final String SHA256 = "sha256:";

    private final ImageStore store;
    private final InstantSource clock;

    ImageArchives(ImageStore store, InstantSource clock) {
        this.store = store;
        this.clock = clock;
    }

    /**
     * An image selected for saving.
     *
     * @param names the names to record in the archive
     */
    record Selection(ResolvedImage found, List<Reference> names, ContentDescriptor target, List<Variant> variants) {}

    /** Resolves the images to save. A repository without a tag selects all its tags. */
    List<Selection> select(List<String> names, List<String> platforms) {
        Map<String, Selection> byTarget = new LinkedHashMap<>();
        for (String name : names) {
            List<Reference> all = expand(name);
            if (all.isEmpty()) {
                add(byTarget, store.find(name), Optional.empty(), name, platforms);
            }
            for (Reference each : all) {
                add(byTarget, store.find(each.canonical()), Optional.of(each), name, platforms);
            }
        }
        return List.copyOf(byTarget.values());
    }

    private List<Reference> expand(String name) {
        Reference reference;
        try {
            reference = Reference.parse(name);
        } catch (IllegalArgumentException e) {
            return List.of();
        }
        if (!reference.tag().isEmpty() || !reference.digest().isEmpty()) {
            return store.name(reference.canonical()).isPresent()
                            && reference.digest().isEmpty()
                    ? List.of(reference)
                    : List.of();
        }
        return store.names().stream()
                .filter(each -> !each.isDangling())
                .map(NameRecord::reference)
                .filter(each -> !each.tag().isEmpty() && each.repository().equals(reference.repository()))
                .toList();
    }

    private void add(
            Map<String, Selection> byTarget,
            ResolvedImage found,
            Optional<Reference> name,
            String requestedName,
            List<String> platforms) {
        Set<Variant> variants = new LinkedHashSet<>();
        if (platforms.isEmpty()) {
            variants.addAll(found.variants());
        }
        for (String platform : platforms) {
            variants.add(ImageStore.forPlatform(found, requestedName, platform));
        }
        // A single platform of several is saved without the index, because other readers reject an incomplete index.
        ContentDescriptor target = keepsIndex(found, variants.size(), platforms.isEmpty())
                ? found.target()
                : variants.iterator().next().manifest();
        Selection before = byTarget.get(target.digest());
        List<Reference> names = new ArrayList<>(before == null ? List.of() : before.names());
        name.filter(each -> !names.contains(each)).ifPresent(names::add);
        byTarget.put(target.digest(), new Selection(found, names, target, List.copyOf(variants)));
    }

    private boolean keepsIndex(ResolvedImage found, int chosen, boolean everyPlatform) {
        if (store.document(found.target()).orElse(null) instanceof ImageDocument.Index index) {
            long images = index.manifests().stream()
                    .filter(each -> !Attestations.isAttestation(each))
                    .count();
            // Only the index connects an attestation with its image.
            return chosen > 1
                    || images == 1
                    || (everyPlatform
                            && !Attestations.storedBlobs(store, found.target()).isEmpty());
        }
        return found.target().digest().equals(found.variant().manifest().digest());
    }

    void save(List<Selection> images, OutputStream out) throws IOException {
        OciLayoutWriter layout = new OciLayoutWriter(store.contents(), out);
        for (Selection image : images) {
            if (store.document(image.target()).orElse(null) instanceof ImageDocument.Index) {
                layout.writeBlob(image.target());
                for (ContentDescriptor each : Attestations.storedBlobs(store, image.target())) {
                    layout.writeBlob(each);
                }
            }
            for (Variant variant : image.variants()) {
                layout.writeImage(variant.manifest(), variant.document(), image.names());
            }
            layout.addIndexEntry(image.target(), image.names());
        }
        layout.finish(true);
    }

    /**
     * Writes an archive of one image.
     *
     * @param target its manifest or index
     * @param lists whether to add {@code manifest.json} for readers without OCI layout support
     */
    void export(ContentDescriptor target, List<Reference> names, boolean lists, OutputStream out) throws IOException {
        List<Variant> variants = store.variants(target);
        if (variants.isEmpty()) {
            throw new IOException("image " + target.digest() + " no longer exists");
        }
        OciLayoutWriter layout = new OciLayoutWriter(store.contents(), out);
        layout.writeBlob(target);
        for (ContentDescriptor each : Attestations.storedBlobs(store, target)) {
            layout.writeBlob(each);
        }
        for (Variant each : variants) {
            layout.writeImage(each.manifest(), each.document(), names);
        }
        layout.addIndexEntry(target, names);
        layout.finish(lists);
    }

    /** The files and links read from an archive. */
    private static final class ArchiveEntries {
        final Map<String, ContentStore.StoredBlob> files = new HashMap<>();
        final Map<String, String> links = new HashMap<>();
        final Map<String, byte[]> small = new HashMap<>();

        /** Returns the blob at a path, following links. */
        Optional<ContentStore.StoredBlob> resolve(String path) {
            String at = path;
            for (int i = 0; i < LINKS_MAX; i++) {
                ContentStore.StoredBlob file = files.get(at);
                if (file != null) {
                    return Optional.of(file);
                }
                String target = links.get(at);
                if (target == null) {
                    return Optional.empty();
                }
                at = target;
            }
            return Optional.empty();
        }

        byte[] metadataFile(String path) throws IOException {
            byte[] bytes = small.get(path);
            if (bytes == null) {
                throw new IOException(path + " not found in archive");
            }
            return bytes;
        }
    }

    /**
     * Loads an archive.
     *
     * @return the names of the loaded images, or the ids of unnamed ones
     */
    List<String> load(InputStream in, List<String> platforms, Consumer<ImageProgress> progress)
            throws InterruptedException {
        Lease lease = store.lease("load " + UUID.randomUUID());
        try (InputStream unpacked = Compression.decompress(in)) {
            ArchiveEntries content = read(unpacked, lease);
            List<String> loaded = content.small.containsKey("index.json")
                    ? loadLayout(content, platforms, lease, progress)
                    : loadLegacy(content, lease, progress);
            if (loaded.isEmpty()) {
                throw new IOException("archive contains no loadable image");
            }
            return loaded;
        } catch (IOException e) {
            throw EngineException.invalid("failed to load archive: " + e.getMessage());
        } finally {
            lease.release(false);
        }
    }

    /** Loads one image of an archive under these names, whatever else the archive has or names. */
    void loadOnly(InputStream in, String digest, List<String> names) throws IOException, InterruptedException {
        Lease lease = store.lease("load " + UUID.randomUUID());
        try {
            ContentDescriptor target = index(read(in, lease)).manifests().stream()
                    .filter(each -> each.digest().equals(digest))
                    .map(each -> new ContentDescriptor(each.mediaType(), each.digest(), each.size()))
                    .findFirst()
                    .orElseThrow(() -> new IOException("the archive has another image than " + digest));
            List<ContentDescriptor> configurations = new ArrayList<>();
            if (!ingest(target, List.of(), 0, lease, configurations) || configurations.isEmpty()) {
                throw new IOException("content of image " + digest + " not found in archive");
            }
            names.forEach(name -> store.name(name, target));
        } finally {
            lease.release(false);
        }
    }

    private static ImageDocument.Index index(ArchiveEntries content) throws IOException {
        if (ImageDocument.parse(MediaTypes.OCI_INDEX, content.metadataFile("index.json"))
                instanceof ImageDocument.Index index) {
            return index;
        }
        throw new IOException("invalid index.json: expected an image index");
    }

    private ArchiveEntries read(InputStream in, Lease lease) throws IOException, InterruptedException {
        ArchiveEntries content = new ArchiveEntries();
        long listBytes = 0;
        TarArchiveInputStream tar = new TarArchiveInputStream(in, StandardCharsets.UTF_8.name());
        TarArchiveEntry entry;
        while ((entry = next(tar)) != null) {
            String name = clean(entry.getName());
            if (content.files.size() + content.links.size() > FILES_MAX) {
                throw new IOException("too many files: the limit is " + FILES_MAX);
            }
            if (entry.isSymbolicLink() || entry.isLink()) {
                String target = entry.isLink() ? entry.getLinkName() : resolveLink(name, entry.getLinkName());
                content.links.put(name, clean(target));
                continue;
            }
            if (!entry.isFile()) {
                continue;
            }
            if (entry.isSparse()) {
                throw new IOException("sparse file " + name + " is not supported");
            }
            boolean list = entry.getSize() <= SMALL_BYTES_MAX && (name.endsWith(".json") || name.equals("oci-layout"));
            if (list && name.indexOf('/') < 0) {
                listBytes += entry.getSize();
                if (listBytes > METADATA_BYTES_MAX) {
                    throw new IOException("metadata files are larger than " + METADATA_BYTES_MAX + " bytes");
                }
                byte[] bytes = tar.readNBytes((int) entry.getSize());
                content.small.put(name, bytes);
                content.files.put(
                        name,
                        store.contents()
                                .write("skep-load-" + UUID.randomUUID(), new ByteArrayInputStream(bytes), lease));
                continue;
            }
            ContentStore.StoredBlob stored = store.contents().write("skep-load-" + UUID.randomUUID(), tar, lease);
            if (stored.size() != entry.getSize()) {
                throw new IOException("unexpected EOF in file " + name);
            }
            if (name.startsWith(OciLayoutWriter.BLOBS)
                    && !stored.digest().equals(SHA256 + name.substring(OciLayoutWriter.BLOBS.length()))) {
                throw new IOException("digest mismatch for file " + name + ": got " + stored.digest());
            }
            content.files.put(name, stored);
        }
        return content;
    }

    private static TarArchiveEntry next(TarArchiveInputStream tar) throws IOException {
        try {
            return tar.getNextEntry();
        } catch (IllegalArgumentException e) {
            throw new IOException("invalid tar archive: " + e.getMessage(), e);
        }
    }

    private static String clean(String name) {
        int from = 0;
        while (name.startsWith("./", from) || name.startsWith("/", from)) {
            from = name.indexOf('/', from) + 1;
        }
        return name.substring(from);
    }

    /** Resolves a link target relative to the link's directory. */
    private static String resolveLink(String name, String target) {
        List<String> parts = new ArrayList<>(List.of(name.split("/", -1)));
        parts.removeLast();
        for (String part : target.split("/", -1)) {
            if (part.equals("..")) {
                if (!parts.isEmpty()) {
                    parts.removeLast();
                }
            } else if (!part.equals(".") && !part.isEmpty()) {
                parts.add(part);
            }
        }
        return String.join("/", parts);
    }

    private List<String> loadLayout(
            ArchiveEntries content, List<String> platforms, Lease lease, Consumer<ImageProgress> progress)
            throws IOException, InterruptedException {
        ImageDocument.Index index = index(content);
        List<OciPlatform> wanted = platforms.stream().map(ImageStore::platform).toList();
        List<String> loaded = new ArrayList<>();
        for (ContentDescriptor image : index.manifests()) {
            if (Attestations.isAttestation(image) || image.annotations().containsKey(REFERRER_ANNOTATION)) {
                continue;
            }
            ContentDescriptor target = new ContentDescriptor(image.mediaType(), image.digest(), image.size());
            List<ContentDescriptor> configurations = new ArrayList<>();
            ingest(target, wanted, 0, lease, configurations);
            if (configurations.isEmpty()) {
                throw new IOException(
                        wanted.isEmpty()
                                ? "content of image " + image.digest() + " not found in archive"
                                : "requested platform not found in archive: " + String.join(", ", platforms));
            }
            loaded.addAll(name(target, configurations, names(content, image, configurations), progress));
        }
        return loaded;
    }

    /**
     * Imports a manifest or index whose blobs are in the content store, children first.
     *
     * @param configurations collects the configurations of the imported images
     * @return whether it was imported
     */
    private boolean ingest(
            ContentDescriptor target,
            List<OciPlatform> wanted,
            int depth,
            Lease lease,
            List<ContentDescriptor> configurations)
            throws IOException, InterruptedException {
        if (depth > INDEX_DEPTH_MAX || !retainIfPresent(target, lease)) {
            return false;
        }
        byte[] bytes = store.contents().read(target.digest(), ImageDocument.BYTES_MAX);
        ImageDocument document = ImageDocument.parse(target.mediaType(), bytes);
        Set<String> taken = new HashSet<>();
        switch (document) {
            case ImageDocument.Index index -> {
                for (ContentDescriptor each : index.manifests()) {
                    if (!Attestations.isAttestation(each) && ingest(each, wanted, depth + 1, lease, configurations)) {
                        taken.add(each.digest());
                    }
                }
                for (ContentDescriptor each : index.manifests()) {
                    if (Attestations.isAttestation(each)
                            && (wanted.isEmpty() || taken.contains(Attestations.subject(each)))
                            && ingestAttestation(each, lease)) {
                        taken.add(each.digest());
                    }
                }
            }
            case ImageDocument.Manifest manifest -> {
                if (!ingest(manifest, wanted, lease)) {
                    return false;
                }
                configurations.add(manifest.config());
                manifest.children().forEach(each -> taken.add(each.digest()));
            }
        }
        // Do not reference a skipped manifest, because its layers are not retained.
        store.store(
                target, bytes, ImageStore.gcLabels(document.children(), each -> taken.contains(each.digest())), lease);
        return true;
    }

    private boolean ingestAttestation(ContentDescriptor entry, Lease lease) throws IOException, InterruptedException {
        Optional<Repository.RawManifest> manifest =
                store.storedManifest(new Repository.Head(entry.mediaType(), entry.digest()));
        if (manifest.isEmpty() || Attestations.blobs(store, entry).isEmpty()) {
            return false;
        }
        Attestations.store(store, manifest.get(), lease);
        return true;
    }

    private boolean retainIfPresent(ContentDescriptor content, Lease lease) {
        lease.addContent(content.digest());
        return store.contents().has(content.digest());
    }

    private boolean ingest(ImageDocument.Manifest manifest, List<OciPlatform> wanted, Lease lease) throws IOException {
        for (ContentDescriptor child : manifest.children()) {
            if (!retainIfPresent(child, lease)) {
                throw new IOException("manifest references missing blob " + child.digest());
            }
        }
        ImageConfig config =
                ImageConfig.parse(store.contents().read(manifest.config().digest(), ImageConfig.BYTES_MAX));
        if (!wanted.isEmpty()
                && wanted.stream().allMatch(each -> each.distance(config.platform(), false) == OciPlatform.UNUSABLE)) {
            return false;
        }
        unpackLoaded(manifest, config, lease);
        return true;
    }

    /** Loading an image again is what users try when it is broken, so layers that exist are checked again. */
    private void unpackLoaded(ImageDocument.Manifest manifest, ImageConfig config, Lease lease) throws IOException {
        store.layers().invalidateVerification(config.diffIds());
        unpack(manifest, config, lease);
    }

    private void unpack(ImageDocument.Manifest manifest, ImageConfig config, Lease lease) throws IOException {
        LayerStore layers = store.layers();

        layers.unpack(manifest.layers().stream().map(ImageStore::descriptor).toList(), config.diffIds(), lease);
        store.referenceSnapshot(manifest.config(), config);
    }

    private static List<Reference> names(
            ArchiveEntries content, ContentDescriptor image, List<ContentDescriptor> configurations)
            throws IOException {
        String name = image.annotations().getOrDefault(OciLayoutWriter.NAME_ANNOTATION, "");
        if (name.isEmpty()) {
            String tag = image.annotations().getOrDefault(OciLayoutWriter.TAG_ANNOTATION, "");
            // A bare tag is not an image name, but some tools write a full reference here.
            name = tag.contains("/") || tag.contains(":") ? tag : "";
        }
        if (!name.isEmpty()) {
            return List.of(parseReference(name));
        }
        List<Reference> names = new ArrayList<>();
        byte[] legacy = content.small.get("manifest.json");
        if (legacy != null) {
            for (OciJson entry : OciJson.parseArray(legacy)) {
                String config = entry.string("Config");
                if (configurations.stream()
                        .anyMatch(each -> OciLayoutWriter.path(each.digest()).equals(config))) {
                    for (String tag : entry.strings("RepoTags")) {
                        names.add(parseReference(tag));
                    }
                }
            }
        }
        return names;
    }

    private static Reference parseReference(String name) throws IOException {
        try {
            return Reference.parse(name).orLatest();
        } catch (IllegalArgumentException e) {
            throw new IOException("invalid image name \"" + name + "\": " + e.getMessage(), e);
        }
    }

    /** Tags a loaded image, or stores it as dangling if it has no names. */
    private List<String> name(
            ContentDescriptor target,
            List<ContentDescriptor> configurations,
            List<Reference> names,
            Consumer<ImageProgress> progress) {
        if (names.isEmpty()) {
            String id = configurations.getFirst().digest();
            if (store.search(id).isEmpty()) {
                store.name(ImageStore.DANGLING + target.digest(), target);
            }
            progress.accept(new ImageProgress.Output("Loaded image ID: " + id + "\n"));
            return List.of(id);
        }
        List<String> loaded = new ArrayList<>();
        for (Reference name : names) {
            store.name(name.canonical(), target);
            progress.accept(new ImageProgress.Output("Loaded image: " + name.familiar() + "\n"));
            loaded.add(name.familiar());
        }
        return loaded;
    }

    /** Loads Docker's legacy archive format, which predates the OCI layout. */
    private List<String> loadLegacy(ArchiveEntries content, Lease lease, Consumer<ImageProgress> progress)
            throws IOException, InterruptedException {
        List<String> loaded = new ArrayList<>();
        for (OciJson entry : OciJson.parseArray(content.metadataFile("manifest.json"))) {
            ContentStore.StoredBlob configuration = required(content, entry.string("Config"));
            List<ContentDescriptor> layers = new ArrayList<>();
            for (String path : entry.strings("Layers")) {
                layers.add(layer(required(content, path)));
            }
            ImageDocument.Manifest manifest = new ImageDocument.Manifest(
                    new ContentDescriptor(MediaTypes.OCI_CONFIG, configuration.digest(), configuration.size()), layers);
            ImageConfig config =
                    ImageConfig.parse(store.contents().read(configuration.digest(), ImageConfig.BYTES_MAX));
            unpackLoaded(manifest, config, lease);
            List<Reference> names = new ArrayList<>();
            for (String tag : entry.strings("RepoTags")) {
                names.add(parseReference(tag));
            }
            loaded.addAll(name(write(manifest, Map.of(), lease), List.of(manifest.config()), names, progress));
        }
        return loaded;
    }

    private static ContentStore.StoredBlob required(ArchiveEntries content, String path) throws IOException {
        return content.resolve(clean(path))
                .orElseThrow(() -> new IOException("manifest.json references missing file " + path));
    }

    private ContentDescriptor layer(ContentStore.StoredBlob stored) throws IOException {
        Compression compression =
                Compression.detect(store.contents().readPrefix(stored.digest(), Compression.MAGIC_BYTES));
        String suffix = switch (compression) {
            case GZIP -> "+gzip";
            case ZSTD -> "+zstd";
            case NONE -> "";
            case BZIP2, XZ ->
                throw new IOException("layer " + stored.digest() + ": unsupported compression "
                        + compression.name().toLowerCase(Locale.ROOT) + "; use gzip, zstd or none");
        };
        return new ContentDescriptor(MediaTypes.OCI_LAYER + suffix, stored.digest(), stored.size());
    }

    private ContentDescriptor write(ImageDocument.Manifest manifest, Map<String, String> annotations, Lease lease)
            throws IOException, InterruptedException {
        byte[] bytes = manifest.bytes(annotations);
        ContentDescriptor target = ContentDescriptor.of(MediaTypes.OCI_MANIFEST, bytes);
        store.store(target, bytes, manifest, lease);
        return target;
    }

    /**
     * Creates an image from a configuration and stored layers, and returns its id.
     *
     * @param name empty for a dangling image
     */
    String create(NewImage image, Optional<Reference> name, Lease lease) throws IOException, InterruptedException {
        ImageDocument.Manifest manifest = image.manifest();
        ContentDescriptor target = ContentDescriptor.of(MediaTypes.OCI_MANIFEST, manifest.bytes(image.annotations()));
        String kept = name.map(Reference::canonical).orElse(ImageStore.DANGLING + target.digest());
        if (!store.touchIfUnchanged(kept, target)) {
            byte[] configuration = OciJson.write(image.configuration());
            store.store(manifest.config(), configuration, Map.of(), lease);
            unpack(manifest, ImageConfig.parse(configuration), lease);
            store.name(kept, write(manifest, image.annotations(), lease));
        }
        return manifest.config().digest();
    }

    /** Creates an image from a file system archive, and returns its id. */
    String importFiles(InputStream in, Optional<Reference> name, String platform, List<String> changes, String message)
            throws InterruptedException {
        OciPlatform runsOn = platform.isEmpty() ? OciPlatform.host() : ImageStore.platform(platform);
        Map<String, Object> config = ImageChanges.apply(changes);
        Lease lease = store.lease("import " + UUID.randomUUID());
        try (InputStream unpacked = Compression.decompress(in)) {
            ContentStore.StoredBlob files = store.contents().write("skep-import-" + UUID.randomUUID(), unpacked, lease);
            String created = clock.instant().toString();
            Map<String, Object> history = new LinkedHashMap<>();
            history.put("created", created);
            history.put("comment", message.isEmpty() ? "Imported from -" : message);
            Map<String, Object> document = new LinkedHashMap<>();
            document.put("created", created);
            document.put("architecture", runsOn.architecture());
            document.put("os", runsOn.os());
            if (!runsOn.variant().isEmpty()) {
                document.put("variant", runsOn.variant());
            }
            document.put("config", config);
            document.put("rootfs", Map.of("type", "layers", "diff_ids", List.of(files.digest())));
            document.put("history", List.of(history));
            document.put("comment", history.get("comment"));
            return create(
                    new NewImage(
                            document,
                            List.of(new ContentDescriptor(MediaTypes.OCI_LAYER, files.digest(), files.size()))),
                    name,
                    lease);
        } catch (IOException e) {
            throw EngineException.invalid("failed to import archive: " + e.getMessage());
        } finally {
            lease.release(false);
        }
    }
}
