package io.skep.build.kit;

import io.skep.build.Builder;
import io.skep.buildkit.control.Exporter;
import io.skep.common.Digests;
import io.skep.common.EngineException;
import io.skep.engine.Workbench;
import io.skep.engine.file.MountedRoot;
import io.skep.engine.file.Root;
import io.skep.engine.file.TreeArchive;
import io.skep.image.Images;
import io.skep.image.NewImage;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.Json;
import io.skep.image.oci.Platform;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.DigestInputStream;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The exporters of a build, which store or push the image, or send files and archives to the client. A build may have
 * several.
 */
final class Exports {
    private static final String TO_IMAGE = "exporting to image";
    private static final String DIGEST = "containerimage.digest";
    private static final String CONFIG_DIGEST = "containerimage.config.digest";
    private static final String NAMES = "image.name";
    static final String DESCRIPTOR = "containerimage.descriptor";

    /** The exporter that another node requests: the image is kept until that node has fetched it. */
    static final String BOARD = "skep.board";

    static final String INSECURE = "registry.insecure";

    private static final String SPLIT = "platform-split";
    private static final String PUSH = "push";
    private static final String STORE = "store";
    private static final String CANONICAL = "name-canonical";
    private static final String TAR = "tar";
    private static final String INLINE_ATTESTATION = "attestation-inline";

    private static final Set<String> FLAGS = Set.of(SPLIT, PUSH, INSECURE, STORE, CANONICAL, TAR, INLINE_ATTESTATION);

    /** Further options. All but the first two are applied by the client, or ask for what always holds here. */
    private static final Set<String> OPTIONS = Set.of(
            "name",
            KitOptions.SOURCE_DATE_EPOCH,
            "dest",
            "load",
            "unpack",
            "rewrite-timestamp",
            "dangling-name-prefix");

    private final List<Output> wanted = new ArrayList<>();
    private final boolean asSeveral;

    /** The build result for one platform. */
    record Result(Builder.Built built, Optional<Provenance> provenance) {}

    /**
     * One requested exporter.
     *
     * @param number the index by which the client identifies it
     */
    private record Output(int number, String type, OutputOptions options, ImageWriter.Format format) {
        boolean isPushed() {
            return options.flag(PUSH, false);
        }

        Annotations annotations() {
            return new Annotations(options.values());
        }

        List<String> names() {
            try {
                return Arrays.stream(options.text("name").split(",", -1))
                        .filter(each -> !each.isEmpty())
                        .map(each -> Reference.parse(each).orLatest().canonical())
                        .toList();
            } catch (IllegalArgumentException e) {
                throw EngineException.invalid(String.valueOf(e.getMessage()));
            }
        }
    }

    /**
     * Reads what is wanted.
     *
     * @param forBoards whether the caller is another node rather than a user
     * @param asSeveral whether the result for one platform has the form of that for several
     * @throws EngineException when an exporter or an option is not supported
     */
    Exports(List<Exporter> exporters, boolean forBoards, boolean asSeveral) {
        this.asSeveral = asSeveral;
        for (Exporter each : exporters) {
            String type = each.getType();
            if (!Set.of("moby", "image", "local", "tar", "oci", "docker").contains(type)
                    && !(forBoards && type.equals(BOARD))) {
                throw EngineException.invalid(
                        "exporter \"" + type + "\" could not be found: expected image, local, tar, oci or docker");
            }
            OutputOptions options =
                    new OutputOptions("exporter " + (type.equals("moby") ? "image" : type), each.getAttrsMap());
            options.requireKnown(name -> FLAGS.contains(name)
                    || OPTIONS.contains(name)
                    || ImageWriter.Format.isOption(name)
                    || Annotations.isOne(name));
            // An invalid value must fail before the build, not after it.
            FLAGS.forEach(name -> options.flag(name, false));
            wanted.add(new Output(wanted.size(), type, options, ImageWriter.Format.of(options)));
        }
    }

    /** Gives exporters access to the client's session and registry credentials. */
    interface Build {
        ClientSession session() throws IOException, InterruptedException;

        /** Returns the client's registry credentials for an image. */
        String login(String image);
    }

    /** @throws EngineException if an exporter supports only one platform */
    void requireRoomForSeveral() {
        for (Output each : wanted) {
            if (each.type().equals("docker")) {
                throw EngineException.invalid(
                        "the docker exporter does not support multi-platform builds: use type=oci, or build each platform"
                                + " separately");
            }
            if (!each.options().flag(SPLIT, true)) {
                throw EngineException.invalid(
                        SPLIT
                                + "=false is not supported for multi-platform builds: omit it to get one directory per platform");
            }
        }
    }

    /** Runs all exporters on the results of all platforms and returns the response fields for the client. */
    Map<String, String> make(List<Result> all, Workbench bench, Images images, Build build, StatusFeed feed)
            throws Exception {
        Map<String, String> told = new LinkedHashMap<>();
        for (Output each : wanted) {
            int number = each.number();
            switch (each.type()) {
                case "local" ->
                    feed.during("exporting to client directory", () -> {
                        try (MountedRoot files = open(each, all, bench)) {
                            build.session().send(number, files.path());
                        }
                        return number;
                    });
                case "tar" ->
                    feed.during("exporting to client tarball", () -> {
                        build.session().send(number, Map.of(), out -> archive(each, all, bench, out));
                        return number;
                    });
                case BOARD ->
                    feed.during("[internal] send the image to the node that asked", () -> {
                        ContentDescriptor image = assemble(each, all, new ImageWriter(bench.contents(), each.format()));
                        build.session().send(number, Map.of(DESCRIPTOR, described(image)), out -> {});
                        return number;
                    });
                case "oci", "docker" ->
                    told.putAll(feed.during(
                            "exporting to " + each.type() + " image format",
                            () -> layout(each, all, bench, images, build)));
                default -> told.putAll(feed.during(TO_IMAGE, () -> image(each, all, bench, images, build, feed)));
            }
        }
        return told;
    }

    // ---- files

    /** Mounts the files; those of several platforms each in a folder such as linux_arm64. */
    private MountedRoot open(Output output, List<Result> all, Workbench bench)
            throws IOException, InterruptedException {
        if (all.size() == 1 && !asSeveral && !output.options().flag(SPLIT, false)) {
            return bench.open(files(all.getFirst(), bench));
        }
        MountedRoot together = bench.memory();
        try {
            for (Result each : all) {
                try (MountedRoot files = bench.open(files(each, bench))) {
                    together.bind(
                            files.path(), each.built().platform().toString().replace('/', '_'), true);
                }
            }
            return together;
        } catch (IOException | InterruptedException | RuntimeException e) {
            together.close();
            throw e;
        }
    }

    /** Returns the files of a result, with its provenance as a further file. */
    private static Workbench.Tree files(Result result, Workbench bench) throws IOException, InterruptedException {
        Provenance provenance =
                result.provenance().filter(each -> !each.request().inlineOnly()).orElse(null);
        if (provenance == null) {
            return result.built().files();
        }
        return bench.change(result.built().files(), Workbench.Use.LOCAL, root -> {
            String name = provenance.request().fileName();
            byte[] statement = Json.write(provenance.statement(digests(root.path())));
            try {
                Files.write(root.path().resolve(name), statement, StandardOpenOption.CREATE_NEW);
            } catch (FileAlreadyExistsException e) {
                throw new IOException(
                        "file " + name + " already exists in the output: add filename=NAME to --provenance", e);
            }
        });
    }

    private static Map<String, String> digests(Path root) throws IOException {
        List<Path> files;
        try (Stream<Path> tree = Files.walk(root)) {
            files = tree.filter(path -> Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS))
                    .toList();
        }
        Map<String, String> digests = new HashMap<>();
        for (Path file : files) {
            MessageDigest sha256 = Digests.sha256();
            try (InputStream in = new DigestInputStream(Files.newInputStream(file), sha256)) {
                in.transferTo(OutputStream.nullOutputStream());
            }
            digests.put(root.relativize(file).toString(), Digests.name(sha256.digest()));
        }
        return digests;
    }

    private void archive(Output output, List<Result> all, Workbench bench, OutputStream out)
            throws IOException, InterruptedException {
        try (MountedRoot files = open(output, all, bench);
                Root.Place place = files.root().place("", true)) {
            TreeArchive.write(place, "", fileSystem -> true, out);
        }
    }

    // ---- images

    /** Whether the output is an index even without attestations. */
    private boolean hasIndex(Output output, List<Result> all) {
        return all.size() > 1 || asSeveral || output.annotations().needIndex();
    }

    private boolean isAttested(Output output, List<Result> all) {
        return all.getFirst()
                .provenance()
                .filter(each -> !each.request().inlineOnly()
                        || output.options().flag(INLINE_ATTESTATION, output.isPushed() || hasIndex(output, all)))
                .isPresent();
    }

    /** Writes the manifest, or the manifests, their attestations and the index. */
    private ContentDescriptor assemble(Output output, List<Result> all, ImageWriter writer)
            throws IOException, InterruptedException {
        Annotations annotations = output.annotations();
        boolean attested = isAttested(output, all);
        List<ContentDescriptor> entries = new ArrayList<>();
        List<ContentDescriptor> attestations = new ArrayList<>();
        for (Result each : all) {
            Platform platform = each.built().platform();
            ContentDescriptor manifest = writer.image(each.built(), annotations.ofManifest(platform));
            if (!attested && !hasIndex(output, all)) {
                return manifest;
            }
            entries.add(ImageWriter.entry(manifest, annotations.ofEntry(platform), Optional.of(platform)));
            if (attested) {
                Provenance provenance = each.provenance().orElseThrow();
                Map<String, String> subjects = new HashMap<>();
                output.names().forEach(name -> subjects.put(Provenance.packageUrl(name, platform), manifest.digest()));
                attestations.add(writer.attestation(
                        manifest,
                        provenance.predicateType(),
                        provenance.statement(subjects.isEmpty() ? Map.of("_", manifest.digest()) : subjects)));
            }
        }
        entries.addAll(attestations);
        return writer.index(entries, annotations.ofIndex());
    }

    private static String described(ContentDescriptor image) {
        return Base64.getEncoder().encodeToString(Json.write(image.tree()));
    }

    private static String id(Result result) {
        return Digests.of(Json.write(result.built().document()));
    }

    private Map<String, String> response(Output output, List<Result> all, String digest) {
        Map<String, String> told = new LinkedHashMap<>();
        told.put(DIGEST, digest);
        if (!hasIndex(output, all)) {
            told.put(CONFIG_DIGEST, id(all.getFirst()));
        }
        if (!output.names().isEmpty()) {
            told.put(NAMES, String.join(",", output.names()));
        }
        return told;
    }

    private Map<String, String> layout(Output output, List<Result> all, Workbench bench, Images images, Build build)
            throws IOException, InterruptedException {
        ImageWriter writer = new ImageWriter(bench.contents(), output.format());
        ContentDescriptor image = assemble(output, all, writer);
        Map<String, String> told = response(output, all, image.digest());
        told.put(DESCRIPTOR, described(image));
        if (output.options().flag(TAR, true)) {
            boolean lists = output.type().equals("docker");
            build.session().send(output.number(), told, out -> images.export(image, output.names(), lists, out));
        } else {
            // The client writes index.json from the descriptor and the names.
            new ClientStore(build.session(), "export").write(writer.blobs(), bench.contents());
        }
        return told;
    }

    private Map<String, String> image(
            Output output, List<Result> all, Workbench bench, Images images, Build build, StatusFeed feed)
            throws IOException, InterruptedException {
        List<String> names = output.names();
        if (output.isPushed() && names.isEmpty()) {
            throw EngineException.invalid("tag is needed when pushing to registry");
        }
        ImageWriter writer = new ImageWriter(bench.contents(), output.format());
        String digest;
        if (isPlain(output, all)) {
            Builder.Built built = all.getFirst().built();
            String id = bench.keep(
                    new NewImage(
                            built.document(),
                            writer.layers(built),
                            output.annotations().ofManifest(built.platform())),
                    names);
            if (output.isPushed()) {
                for (String name : names) {
                    images.push(name, "", "", build.login(name), each -> {});
                }
            }
            digest = output.isPushed() ? images.parts(names.getFirst(), "").manifestDigest() : id;
        } else {
            ContentDescriptor target = assemble(output, all, writer);
            store(output, target, all, bench, images);
            if (output.isPushed()) {
                push(output, target, images, build);
            }
            digest = target.digest();
        }
        if (!hasIndex(output, all) && output.options().flag(STORE, true)) {
            // Tools read the image from these lines.
            feed.done(TO_IMAGE, "writing image " + id(all.getFirst()), 0);
            names.forEach(name -> feed.done(TO_IMAGE, "naming to " + name, 0));
        }
        // Compose takes it for the image's id here; of one that was pushed the registry's name for it is wanted.
        return response(output, all, output.isPushed() || hasIndex(output, all) ? digest : id(all.getFirst()));
    }

    /** Whether it is the usual single image, for which an unchanged rebuild writes nothing. */
    private boolean isPlain(Output output, List<Result> all) {
        return !hasIndex(output, all)
                && !isAttested(output, all)
                && Stream.of(ImageWriter.Format.OCI_TYPES, INSECURE, STORE, CANONICAL)
                        .noneMatch(output.options()::has);
    }

    private static void store(
            Output output, ContentDescriptor target, List<Result> all, Workbench bench, Images images) {
        OutputOptions options = output.options();
        if (!options.flag(STORE, true)) {
            return;
        }
        all.forEach(each ->
                bench.contents().keepUnpacked(id(each), each.built().files().diffIds()));
        List<String> names = new ArrayList<>(output.names());
        if (options.flag(CANONICAL, false)) {
            output.names()
                    .forEach(name -> names.add(
                            Reference.parse(name).withDigest(target.digest()).canonical()));
        }
        images.keepIndex(target, names);
    }

    private static void push(Output output, ContentDescriptor target, Images images, Build build)
            throws IOException, InterruptedException {
        OutputOptions options = output.options();
        boolean insecure = options.flag(INSECURE, false);
        for (String name : output.names()) {
            if (insecure || !options.flag(STORE, true)) {
                images.publish(target, name, build.login(name), insecure);
            } else {
                // This also records the repository digest of the stored image.
                images.push(name, "", "", build.login(name), each -> {});
            }
        }
    }
}
