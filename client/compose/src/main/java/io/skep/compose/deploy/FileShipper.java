package io.skep.compose.deploy;

import static io.skep.compose.deploy.SpecEdits.CONTAINER;
import static io.skep.compose.deploy.SpecEdits.TASK;

import io.skep.common.ByteSizes;
import io.skep.common.JsonView;
import io.skep.common.ShellWords;
import io.skep.common.files.FileTree;
import io.skep.common.label.SkepLabel;
import io.skep.compose.deploy.StackChange.Field;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.ship.GitFiles;
import io.skep.compose.ship.LocalTree;
import io.skep.compose.spec.Shipment;
import io.skep.compose.spec.StackModel;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Reads the files that a stack ships, and puts their digests into its mounts. It changes nothing in the cluster.
 *
 * <p>The version of a writable directory is only what git tracks. The rest is data: it fills a new volume once, and
 * neither its changes nor its absence from a fresh clone may restart a service.
 */
final class FileShipper {
    private static final int DIFFERENCES_SHOWN_MAX = 5;
    private static final Duration INDEX_TIMEOUT = Duration.ofMinutes(3);

    /** A shipment that has been read, with the labels of its mounts. */
    private record Packed(Shipment shipment, LocalTree tree, Map<String, String> labels) {}

    private final StackApi api;
    private final String query;
    private final StackModel stack;
    private final ShippingOptions options;
    private final Diagnostics diagnostics;
    private final Map<String, Packed> packed = new HashMap<>();
    private final Map<String, FileUploads.Upload> uploads = new LinkedHashMap<>();

    FileShipper(StackApi api, StackModel stack, ShippingOptions options, Diagnostics diagnostics) {
        this.api = api;
        this.query = "?stack=" + ApiRequest.encode(stack.name());
        this.stack = stack;
        this.options = options;
        this.diagnostics = diagnostics;
    }

    /** Reads the shipments that have not been read yet. */
    void read(Collection<DeployedService> deployed) throws IOException {
        Map<String, Map<String, String>> labels = new HashMap<>();
        deployed.stream()
                .flatMap(service -> service.spec().list(TASK, CONTAINER, "Mounts").stream())
                .forEach(mount -> labels.putIfAbsent(mount.text("Source"), mount.texts("VolumeOptions", "Labels")));
        for (Shipment shipment : stack.shipments()) {
            if (packed.containsKey(shipment.key())) {
                continue;
            }
            try {
                packed.put(
                        shipment.key(),
                        shipment.kind() == Shipment.Kind.WRITABLE
                                ? writable(shipment, labels.getOrDefault(shipment.volume(), Map.of()))
                                : whole(shipment));
            } catch (UnreadableException e) {
                diagnostics.error(
                        shipment.origin(),
                        "failed to ship " + shipment.path() + ": " + e.getMessage() + importHint(shipment));
            }
        }
        diagnostics.requireNoErrors();
        noteSkippedNodes();
    }

    /**
     * Warns about nodes that a global service skips. Its task count includes only eligible nodes, so it would look
     * complete.
     */
    private void noteSkippedNodes() throws IOException {
        List<StackModel.Service> global = stack.services().stream()
                .filter(service -> {
                    JsonView spec = new JsonView(service.spec());
                    return spec.fields("Mode").keySet().stream().anyMatch(mode -> mode.startsWith("Global"))
                            && spec.list(TASK, CONTAINER, "Mounts").stream().anyMatch(mount -> packed(mount) != null);
                })
                .toList();
        if (global.isEmpty()) {
            return;
        }
        List<String> engines = api.get("/nodes").list().stream()
                .filter(node -> !node.text("Description", "Hostname").isEmpty()
                        && !node.texts("Description", "Engine", "Labels").containsKey(SkepLabel.VERSION.key()))
                .map(node -> node.text("Description", "Hostname"))
                .sorted()
                .toList();
        if (!engines.isEmpty()) {
            global.forEach(service -> diagnostics.note(
                    service.origin(),
                    "gets no task on " + String.join(", ", engines) + ", because Docker Engines cannot receive shipped"
                            + " files; to run there too, put the files into configs or the image"));
        }
    }

    private static String importHint(Shipment shipment) {
        return shipment.kind() == Shipment.Kind.WRITABLE
                ? "; to bring in existing data with its owners, run first: skep volume import " + shipment.volume()
                        + " " + ShellWords.quote(shipment.path())
                : "";
    }

    private Packed whole(Shipment shipment) throws UnreadableException {
        LocalTree tree = read(shipment, _ -> true, shipment.mountPoints());
        if (!Files.exists(Path.of(shipment.location()))) {
            diagnostics.note(shipment.origin(), shipment.path() + " does not exist, and becomes an empty directory");
        }
        return new Packed(shipment, tree, Map.of(SkepLabel.FILES.key(), upload(shipment, tree)));
    }

    private Packed writable(Shipment shipment, Map<String, String> deployed) throws IOException {
        Set<String> tracked;
        try {
            tracked = options.allTracked()
                    ? GitFiles.all(Path.of(shipment.location()))
                    : GitFiles.tracked(Path.of(shipment.location()));
        } catch (IOException e) {
            throw new UnreadableException(String.valueOf(e.getMessage()), e);
        }
        LocalTree tree = read(
                shipment, path -> path.isEmpty() ? !tracked.isEmpty() : tracked.contains(path), shipment.mountPoints());
        Map<String, String> labels = new HashMap<>(deployed);
        labels.keySet().retainAll(Set.of(SkepLabel.FILES_SEED.key(), SkepLabel.FILES_OVERWRITE.key()));
        labels.put(SkepLabel.FILES.key(), upload(shipment, tree));
        if (!shipment.overwrite().isEmpty()) {
            LocalTree seed = read(shipment, path -> isOverwritten(shipment, path), shipment.mountPoints());
            // The counter is lost when the services are removed but the volume remains, so the current time is its
            // minimum.
            long counter = Long.parseLong(labels.getOrDefault(SkepLabel.FILES_OVERWRITE.key(), "0")) + 1;
            labels.put(SkepLabel.FILES_SEED.key(), upload(shipment, seed));
            labels.put(
                    SkepLabel.FILES_OVERWRITE.key(),
                    String.valueOf(Math.max(counter, options.clock().instant().getEpochSecond())));
        } else if (!hasData(shipment, tracked) && !labels.containsKey(SkepLabel.FILES_OVERWRITE.key())) {
            LocalTree seed = read(shipment, _ -> true, shipment.mountPoints());
            if (!seed.digest().equals(tree.digest())) {
                labels.put(SkepLabel.FILES_SEED.key(), upload(shipment, seed));
            }
        }
        return new Packed(shipment, tree, labels);
    }

    private static boolean isOverwritten(Shipment shipment, String path) {
        return path.isEmpty()
                || shipment.overwrite().stream()
                        .anyMatch(named -> named.isEmpty()
                                || (path + "/").startsWith(named + "/")
                                || named.startsWith(path + "/"));
    }

    /** Returns whether the volume exists, and reports the files that will still differ after this deployment. */
    private boolean hasData(Shipment shipment, Set<String> tracked) throws IOException {
        String path = "/skep/volumes/" + ApiRequest.encode(shipment.volume()) + "/files/compare" + query;
        try {
            if (!api.upload(path, read(shipment, _ -> false, Set.of()).index()).flag("Exists")) {
                return false;
            }
            LocalTree all = read(shipment, each -> !shipment.mountPoints().contains(each), Set.of());
            if (!all.isEmpty()) {
                noteDifferences(shipment, api.upload(path, all.index()), tracked, all);
            }
        } catch (ApiStatusException | UnreadableException e) {
            diagnostics.note(
                    shipment.origin(),
                    shipment.path() + " is not compared with volume " + shipment.volume() + ": " + e.getMessage());
        }
        return true;
    }

    private void noteDifferences(Shipment shipment, JsonView comparison, Set<String> tracked, LocalTree project) {
        // An empty file, such as acme.json, only gives the application a place to write to.
        Set<String> placeholders = project.entries().stream()
                .filter(entry -> entry.kind() == FileTree.Kind.FILE && entry.size() == 0)
                .map(FileTree.Entry::path)
                .collect(Collectors.toSet());
        List<JsonView> listed = comparison.list("Differences");
        List<String> left = listed.stream()
                .filter(file -> !file.flag("Updatable") || !tracked.contains(file.text("Path")))
                .filter(file -> !placeholders.contains(file.text("Path")))
                .map(file -> names(shipment).apply(file.text("Path")))
                .toList();
        if (left.isEmpty()) {
            return;
        }
        boolean more = left.size() > DIFFERENCES_SHOWN_MAX || comparison.number("Count") > listed.size();
        diagnostics.note(
                shipment.origin(),
                "volume " + shipment.volume() + " differs from the project in "
                        + String.join(", ", left.subList(0, Math.min(left.size(), DIFFERENCES_SHOWN_MAX)))
                        + (more ? " and more" : "")
                        + "; deploy updates only the files that git tracks and the application has not changed."
                        + " To apply the project's version, run: skep stack deploy " + stack.name() + " --overwrite "
                        + ShellWords.quote(left.size() == 1 && !more ? left.getFirst() : shipment.path()));
    }

    private LocalTree read(Shipment shipment, Predicate<String> included, Set<String> mountPoints)
            throws UnreadableException {
        try {
            return LocalTree.read(
                    Path.of(shipment.location()),
                    included,
                    mountPoints,
                    options.bytesMax(),
                    new ByteProgress(
                            options.clock(),
                            done -> options.progress().accept("Reading " + shipment.path() + ": " + done)));
        } catch (LocalTree.TooLargeException e) {
            throw new UnreadableException(
                    "it exceeds the limit of " + ByteSizes.format(options.bytesMax())
                            + ", and every manager would store it; to allow more, add --max-ship-size SIZE",
                    e);
        } catch (IOException e) {
            throw new UnreadableException(String.valueOf(e.getMessage()), e);
        }
    }

    private String upload(Shipment shipment, LocalTree tree) {
        uploads.putIfAbsent(tree.digest(), new FileUploads.Upload(shipment.path(), tree));
        return tree.digest();
    }

    FileUploads uploads() {
        return new FileUploads(stack.name(), List.copyOf(uploads.values()), options.clock());
    }

    /** Returns a converted spec with the digests of its shipments. */
    Map<String, Object> withDigests(Map<String, Object> spec) {
        List<Object> mounts = new ArrayList<>();
        for (JsonView mount : new JsonView(spec).list(TASK, CONTAINER, "Mounts")) {
            Packed files = packed(mount);
            Map<String, ?> result = mount.fields();
            if (files != null) {
                Map<String, String> labels = mount.texts("VolumeOptions", "Labels");
                labels.putAll(files.labels());
                result = SpecEdits.with(result, labels, "VolumeOptions", "Labels");
                if (files.shipment().kind() == Shipment.Kind.READ_ONLY) {
                    result = SpecEdits.with(
                            result,
                            files.shipment().volume() + version(files.tree().digest()),
                            "Source");
                }
            }
            mounts.add(result);
        }
        return mounts.isEmpty() ? spec : SpecEdits.with(spec, mounts, TASK, CONTAINER, "Mounts");
    }

    /** Returns a spec without the digests and version suffixes of shipped mounts. */
    static JsonView withoutDigests(JsonView spec) {
        List<Object> mounts = new ArrayList<>();
        for (JsonView mount : spec.list(TASK, CONTAINER, "Mounts")) {
            Map<String, String> labels = mount.texts("VolumeOptions", "Labels");
            Map<String, ?> result = mount.fields();
            if (labels.containsKey(SkepLabel.FILES.key())) {
                String source = mount.text("Source");
                String version = version(labels.getOrDefault(SkepLabel.FILES.key(), ""));
                labels.keySet().removeIf(label -> label.startsWith(SkepLabel.FILES.key()));
                result = SpecEdits.with(result, labels, "VolumeOptions", "Labels");
                result = SpecEdits.with(result, source.replace(version, ""), "Source");
            }
            mounts.add(result);
        }
        return new JsonView(SpecEdits.with(spec.fields(), mounts, TASK, CONTAINER, "Mounts"));
    }

    /** Returns the suffix of a read-only volume's name. */
    private static String version(String digest) {
        return "-" + digest.replaceFirst("^sha256:(.{12}).*", "$1");
    }

    /** Returns the files in which a converted spec differs from the deployed one. */
    List<Field> changes(Map<String, Object> spec, JsonView deployed) throws IOException {
        Map<String, Map<String, String>> before = new HashMap<>();
        deployed.list(TASK, CONTAINER, "Mounts")
                .forEach(mount -> before.put(mount.text("Target"), mount.texts("VolumeOptions", "Labels")));
        List<Field> fields = new ArrayList<>();
        Set<String> listed = new HashSet<>();
        for (JsonView mount : new JsonView(spec).list(TASK, CONTAINER, "Mounts")) {
            Packed files = packed(mount);
            String old = before.getOrDefault(mount.text("Target"), Map.of()).get(SkepLabel.FILES.key());
            if (files == null || !listed.add(files.shipment().key())) {
                continue;
            }
            Shipment shipment = files.shipment();
            if (shipment.kind() == Shipment.Kind.WRITABLE) {
                shipment.overwrite().stream()
                        .sorted()
                        .forEach(path -> fields.add(new Field(names(shipment).apply(path), "", "overwritten")));
            }
            if (old == null) {
                fields.add(new Field(shipment.path(), "", summary(files)));
            } else if (!old.equals(files.tree().digest())) {
                fields.addAll(changes(files, old));
            }
        }
        return fields;
    }

    private String summary(Packed files) {
        FileUploads.Upload seed = uploads.get(files.labels().getOrDefault(SkepLabel.FILES_SEED.key(), ""));
        List<FileTree.Entry> entries = (seed == null ? files.tree() : seed.tree()).entries();
        long count = entries.stream()
                .filter(entry -> entry.kind() != FileTree.Kind.DIRECTORY)
                .count();
        return count
                + (count == 1 ? " file, " : " files, ")
                + ByteSizes.format(
                        entries.stream().mapToLong(FileTree.Entry::size).sum())
                + switch (files.shipment().kind()) {
                    case READ_ONLY -> ", read-only";
                    case PER_TASK -> ", a copy per task";
                    case WRITABLE -> ", in volume " + files.shipment().volume();
                };
    }

    private List<Field> changes(Packed files, String deployedTree) throws IOException {
        byte[] index;
        try {
            index = api.download(
                    ApiRequest.get("/skep/files/trees/" + deployedTree + query).withTimeout(INDEX_TIMEOUT));
        } catch (ApiStatusException e) {
            return List.of(new Field(files.shipment().path(), "", "new version"));
        }
        boolean writable = files.shipment().kind() == Shipment.Kind.WRITABLE;
        return TreeChanges.between(index, files.tree().entries(), names(files.shipment())).stream()
                .map(field -> writable && field.after().isEmpty()
                        ? new Field(field.path(), "no longer shipped, but stays in the volume", "")
                        : field)
                .toList();
    }

    private static UnaryOperator<String> names(Shipment shipment) {
        boolean file = Files.isRegularFile(Path.of(shipment.location()));
        return path -> file || path.isEmpty() ? shipment.path() : shipment.path() + "/" + path;
    }

    private @Nullable Packed packed(JsonView mount) {
        return packed.get(mount.text("VolumeOptions", "Labels", SkepLabel.FILES.key()));
    }

    /** The project's files cannot be shipped. Other exceptions are failures of the API. */
    private static final class UnreadableException extends IOException {
        UnreadableException(String message, IOException cause) {
            super(message, cause);
        }
    }
}
