package io.skep.compose.deploy;

import static io.skep.compose.deploy.SpecEdits.CONTAINER;
import static io.skep.compose.deploy.SpecEdits.TASK;

import io.skep.common.files.FileTree;
import io.skep.common.files.ShippedFiles;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ByteSizes;
import io.skep.common.text.ShellWords;
import io.skep.compose.deploy.ShipmentReader.UnreadableException;
import io.skep.compose.deploy.StackChange.Field;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.ship.LocalTree;
import io.skep.compose.ship.ProjectDigestCache;
import io.skep.compose.ship.StandInFiles;
import io.skep.compose.ship.UntrackedFiles;
import io.skep.compose.spec.Shipment;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Reads the files that a stack ships, and puts their digests into its mounts. It changes nothing in the cluster. */
final class FileShipper {

    /** A shipment that has been read. */
    private record Packed(Shipment shipment, WritableVersion.Planned version) {
        LocalTree tree() {
            return version.tree();
        }

        Map<String, String> labels() {
            return version.labels();
        }
    }

    private final StackApi api;
    private final StackModel stack;
    private final ShippingOptions options;
    private final Diagnostics diagnostics;
    private final Map<String, Packed> packed = new HashMap<>();
    private final Map<String, FileUploads.Upload> uploads = new LinkedHashMap<>();

    FileShipper(StackApi api, StackModel stack, ShippingOptions options, Diagnostics diagnostics) {
        this.api = api;
        this.stack = stack;
        this.options = options;
        this.diagnostics = diagnostics;
    }

    /** Reads the shipments that have not been read yet. */
    void read(Collection<DeployedService> deployed) throws IOException {
        Set<String> deployedTrees = deployed.stream()
                .flatMap(service -> service.spec().list(TASK, CONTAINER, "Mounts").stream())
                .flatMap(mount -> ShippedFiles.trees(mount.texts("VolumeOptions", "Labels")).stream())
                .collect(Collectors.toSet());
        List<Shipment> unread = stack.shipments().stream()
                .filter(shipment -> !packed.containsKey(shipment.key()))
                .toList();
        for (Shipment shipment : unread) {
            ShipmentReader reader = ShipmentReader.open(shipment, options);
            try {
                WritableVersion.Planned version = shipment.kind() == Shipment.Kind.WRITABLE
                        ? new WritableVersion(
                                        api,
                                        stack.name(),
                                        reader,
                                        new DeployedFiles(api, stack.name(), shipment.volume(), deployed),
                                        diagnostics)
                                .plan()
                        : whole(reader);
                reader.cache().save();
                packed.put(shipment.key(), new Packed(shipment, version));
                version.trees()
                        .forEach(tree ->
                                uploads.putIfAbsent(tree.digest(), new FileUploads.Upload(shipment.path(), tree)));
                noteNewFiles(
                        reader,
                        version.trees().stream()
                                .filter(tree -> !deployedTrees.contains(tree.digest()))
                                .toList());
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

    private static WritableVersion.Planned whole(ShipmentReader reader) throws UnreadableException {
        LocalTree tree = reader.read(_ -> true);
        return new WritableVersion.Planned(
                tree, List.of(tree), Map.of(SkepLabel.FILES.key(), tree.digest()), List.of(), Set.of());
    }

    /** Names what a container will not get as the user may expect it. */
    private void noteNewFiles(ShipmentReader reader, List<LocalTree> trees) {
        Shipment shipment = reader.shipment();
        if (!trees.isEmpty() && shipment.kind() != Shipment.Kind.WRITABLE && !Files.exists(reader.location())) {
            diagnostics.note(shipment.origin(), shipment.path() + " does not exist, and becomes an empty directory");
        }
        List<String> encrypted = trees.stream()
                .flatMap(tree -> tree.encrypted().stream())
                .distinct()
                .toList();
        List<String> pointers = trees.stream()
                .flatMap(tree -> tree.lfsPointers().stream())
                .distinct()
                .toList();
        if (!encrypted.isEmpty()) {
            diagnostics.note(shipment.origin(), StandInFiles.encryptedNote(reader.listNames(encrypted)));
        }
        if (!pointers.isEmpty()) {
            diagnostics.note(shipment.origin(), StandInFiles.pointerNote(reader.listNames(pointers)));
        }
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
            if (old != null) {
                fields.addAll(files.version().changes());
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
        byte[] index = DeployedFiles.index(api, stack.name(), deployedTree);
        if (index == null) {
            return List.of(new Field(files.shipment().path(), "", "new version"));
        }
        UnaryOperator<String> names = names(files.shipment());
        Set<String> removed = files.version().removed().stream()
                .flatMap(path -> Stream.concat(Stream.of(path), UntrackedFiles.parents(path).stream()))
                .map(names)
                .collect(Collectors.toSet());
        boolean writable = files.shipment().kind() == Shipment.Kind.WRITABLE;
        return TreeChanges.between(index, files.tree().entries(), names).stream()
                .map(field -> writable && field.after().isEmpty() && !removed.contains(field.path())
                        ? new Field(field.path(), "no longer shipped, but stays in the volume", "")
                        : field)
                .toList();
    }

    private UnaryOperator<String> names(Shipment shipment) {
        return new ShipmentReader(shipment, options, ProjectDigestCache.NONE).names();
    }

    private @Nullable Packed packed(JsonView mount) {
        return packed.get(mount.text("VolumeOptions", "Labels", SkepLabel.FILES.key()));
    }
}
