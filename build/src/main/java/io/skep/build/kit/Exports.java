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
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.Json;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * What becomes of a finished build: an image that is kept here or pushed, and files or archives that are sent to the
 * client. Several of them at once, if the client wants that.
 */
final class Exports {
    private static final String TO_IMAGE = "exporting to image";
    private static final String SPLIT = "platform-split";
    private static final String DIGEST = "containerimage.digest";
    private static final String CONFIG_DIGEST = "containerimage.config.digest";
    static final String DESCRIPTOR = "containerimage.descriptor";

    /** What another board of the cluster asks for: the image is kept until it has taken that. */
    static final String BOARD = "skep.board";

    /** What says nothing that would make another result. */
    private static final Set<String> KNOWN = Set.of(
            "name",
            "push",
            "load",
            "store",
            "unpack",
            "dest",
            "tar",
            "rewrite-timestamp",
            "oci-mediatypes",
            "oci-artifact",
            SPLIT,
            "source-date-epoch",
            "dangling-name-prefix",
            "name-canonical");

    private final List<Exporter> wanted;
    private final boolean asSeveral;

    /**
     * Reads what is wanted.
     *
     * @param forBoards whether other boards ask, not users
     * @param asSeveral whether the result for one platform has the form of that for several
     * @throws EngineException when one of them is not known, by its name
     */
    Exports(List<Exporter> wanted, boolean forBoards, boolean asSeveral) {
        this.asSeveral = asSeveral;
        this.wanted = wanted;
        if (forBoards && wanted.size() == 1 && wanted.getFirst().getType().equals(BOARD)) {
            return;
        }
        for (Exporter each : wanted) {
            switch (each.getType()) {
                case "moby", "image", "local", "tar", "oci", "docker" -> {
                    // These are known.
                }
                default ->
                    throw EngineException.invalid("exporter \"" + each.getType()
                            + "\" could not be found: there are image, local, tar, oci and docker");
            }
            each.getAttrsMap().forEach((name, value) -> {
                boolean usual = KNOWN.contains(name)
                        || Annotations.isOne(name)
                        || (name.equals("compression") && value.equals("gzip"));
                if (!usual || (name.equals("tar") && value.equals("false"))) {
                    throw EngineException.invalid("the option " + name + "=" + value + " of the exporter "
                            + each.getType() + " is not there: leave it out");
                }
            });
        }
    }

    /** What the exports need of their build. */
    interface Build {
        ClientSession session() throws IOException, InterruptedException;

        /** Returns what the client would tell the registry of an image. */
        String login(String image);
    }

    private static List<String> names(Exporter exporter) {
        try {
            return Arrays.stream(exporter.getAttrsOrDefault("name", "").split(",", -1))
                    .filter(each -> !each.isEmpty())
                    .map(each -> Reference.parse(each).orLatest().canonical())
                    .toList();
        } catch (IllegalArgumentException e) {
            throw EngineException.invalid(String.valueOf(e.getMessage()));
        }
    }

    /** @throws EngineException when something is wanted that has room for one platform only */
    void requireRoomForSeveral() {
        for (Exporter each : wanted) {
            if (each.getType().equals("docker")) {
                throw EngineException.invalid(
                        "the exporter docker takes one platform at a time: use type=oci, or build for each by itself");
            }
            if (each.getAttrsOrDefault(SPLIT, "").equals("false")) {
                throw EngineException.invalid(
                        SPLIT + "=false is not there for several platforms: leave it out, and each gets a folder");
            }
        }
    }

    private static boolean isPushed(Exporter exporter, List<String> names) {
        boolean pushed = exporter.getAttrsOrDefault("push", "").equals("true");
        if (pushed && names.isEmpty()) {
            throw EngineException.invalid("tag is needed when pushing to registry");
        }
        return pushed;
    }

    private static void push(List<String> names, Images images, Build build) throws InterruptedException {
        for (String name : names) {
            images.push(name, "", "", build.login(name), each -> {});
        }
    }

    /** Makes all of them of what was built for each platform; returns what the client is told of them. */
    Map<String, String> make(List<Builder.Built> all, Workbench bench, Images images, Build build, StatusFeed feed)
            throws Exception {
        Map<String, String> told = new LinkedHashMap<>();
        for (int i = 0; i < wanted.size(); i++) {
            Exporter each = wanted.get(i);
            int number = i;
            switch (each.getType()) {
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
                        ContentDescriptor image = assemble(each, all, bench);
                        build.session().send(number, Map.of(DESCRIPTOR, described(image)), out -> {});
                        return number;
                    });
                case "oci", "docker" ->
                    told.putAll(feed.during(
                            "exporting to " + each.getType() + " image format",
                            () -> layout(number, each, all, bench, images, build)));
                default ->
                    told.putAll(feed.during(
                            TO_IMAGE,
                            () -> hasIndex(each, all)
                                    ? index(each, all, bench, images, build)
                                    : image(each, all.getFirst(), bench, images, build, feed)));
            }
        }
        return told;
    }

    /** Mounts the files; those of several platforms each in a folder such as linux_arm64. */
    private MountedRoot open(Exporter exporter, List<Builder.Built> all, Workbench bench) throws IOException {
        if (all.size() == 1
                && !asSeveral
                && !exporter.getAttrsOrDefault(SPLIT, "").equals("true")) {
            return bench.open(all.getFirst().files());
        }
        MountedRoot together = bench.memory();
        try {
            for (Builder.Built each : all) {
                try (MountedRoot files = bench.open(each.files())) {
                    together.bind(files.path(), each.platform().toString().replace('/', '_'), true);
                }
            }
            return together;
        } catch (IOException | RuntimeException e) {
            together.close();
            throw e;
        }
    }

    private boolean hasIndex(Exporter exporter, List<Builder.Built> all) {
        return all.size() > 1 || asSeveral || new Annotations(exporter.getAttrsMap()).needIndex();
    }

    /** Makes the manifest, or the manifests and their index. */
    private ContentDescriptor assemble(Exporter exporter, List<Builder.Built> all, Workbench bench)
            throws IOException, InterruptedException {
        Annotations annotations = new Annotations(exporter.getAttrsMap());
        List<ContentDescriptor> manifests = new ArrayList<>();
        for (Builder.Built each : all) {
            ContentDescriptor made = bench.make(each.image(annotations.ofManifest(each.platform())));
            manifests.add(new ContentDescriptor(
                    made.mediaType(),
                    made.digest(),
                    made.size(),
                    annotations.ofEntry(each.platform()),
                    Optional.empty()));
        }
        return hasIndex(exporter, all) ? bench.makeIndex(manifests, annotations.ofIndex()) : manifests.getFirst();
    }

    private void archive(Exporter each, List<Builder.Built> all, Workbench bench, OutputStream out) throws IOException {
        try (MountedRoot files = open(each, all, bench);
                Root.Place place = files.root().place("", true)) {
            TreeArchive.write(place, "", fileSystem -> true, out);
        }
    }

    private static String described(ContentDescriptor image) {
        return Base64.getEncoder().encodeToString(Json.write(image.tree()));
    }

    private Map<String, String> layout(
            int number, Exporter exporter, List<Builder.Built> all, Workbench bench, Images images, Build build)
            throws IOException, InterruptedException {
        boolean lists = exporter.getType().equals("docker");
        List<String> names = names(exporter);
        ContentDescriptor image = assemble(exporter, all, bench);
        Map<String, String> told = new LinkedHashMap<>();
        told.put(DIGEST, image.digest());
        if (!hasIndex(exporter, all)) {
            told.put(CONFIG_DIGEST, Digests.of(Json.write(all.getFirst().document())));
        }
        told.put(DESCRIPTOR, described(image));
        build.session().send(number, told, out -> images.export(image, names, lists, out));
        return told;
    }

    private Map<String, String> index(
            Exporter exporter, List<Builder.Built> all, Workbench bench, Images images, Build build)
            throws IOException, InterruptedException {
        List<String> names = names(exporter);
        boolean pushed = isPushed(exporter, names);
        ContentDescriptor index = assemble(exporter, all, bench);
        images.keepIndex(index, names);
        if (pushed) {
            push(names, images, build);
        }
        return names.isEmpty()
                ? Map.of(DIGEST, index.digest())
                : Map.of(DIGEST, index.digest(), "image.name", String.join(",", names));
    }

    private static Map<String, String> image(
            Exporter exporter, Builder.Built built, Workbench bench, Images images, Build build, StatusFeed feed)
            throws InterruptedException {
        List<String> names = names(exporter);
        boolean pushed = isPushed(exporter, names);
        String id =
                bench.keep(built.image(new Annotations(exporter.getAttrsMap()).ofManifest(built.platform())), names);
        // Tools read the image from these lines.
        feed.done(TO_IMAGE, "writing image " + id, 0);
        names.forEach(name -> feed.done(TO_IMAGE, "naming to " + name, 0));
        if (pushed) {
            push(names, images, build);
        }
        Map<String, String> told = new LinkedHashMap<>();
        // Compose takes it for the image's id here; of one that was pushed the registry's name for it is wanted.
        told.put(DIGEST, pushed ? images.parts(names.getFirst(), "").manifestDigest() : id);
        told.put(CONFIG_DIGEST, id);
        if (!names.isEmpty()) {
            told.put("image.name", String.join(",", names));
        }
        return told;
    }
}
