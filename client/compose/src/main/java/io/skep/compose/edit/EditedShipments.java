package io.skep.compose.edit;

import static io.skep.compose.deploy.SpecEdits.CONTAINER;
import static io.skep.compose.deploy.SpecEdits.TASK;

import io.skep.apitypes.stack.StackFiles;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.compose.deploy.SpecEdits;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.Shipment;
import io.skep.compose.spec.StackModel;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The mounted files and directories of an edited stack. Those that are deployed keep their version, unless their files
 * were edited. The others are shipped from a temporary directory.
 */
final class EditedShipments implements Closeable {
    private final DeployedStack deployed;
    private final StoredProject before;
    private final StoredProject after;
    private final Diagnostics diagnostics;
    private @Nullable Path directory;

    EditedShipments(DeployedStack deployed, StoredProject before, StoredProject after, Diagnostics diagnostics) {
        this.deployed = deployed;
        this.before = before;
        this.after = after;
        this.diagnostics = diagnostics;
    }

    /** Returns whether a shipment gets a new version. One of only the stored files would lack all the others. */
    boolean isEdited(Shipment shipment) {
        boolean edited = !before.filesIn(shipment.path()).equals(after.filesIn(shipment.path()));
        if (edited && after.isIncomplete(shipment.path())) {
            diagnostics.warning(
                    shipment.origin(),
                    shipment.path()
                            + " stays as it is deployed, because it has files that are not stored; change it with skep stack deploy");
            return false;
        }
        return edited;
    }

    /** Returns a service's spec in which the mounts of these shipments have their deployed versions, if any. */
    Map<String, Object> withDeployedVersions(StackModel.Service service, List<Shipment> shipments) {
        List<Object> mounts = new ArrayList<>();
        for (JsonView mount : new JsonView(service.spec()).list(TASK, CONTAINER, "Mounts")) {
            Optional<JsonView> current = shipments.stream()
                    .filter(shipment -> shipment.key().equals(tree(mount)))
                    .findFirst()
                    .flatMap(shipment -> deployedMount(service.name(), mount, shipment));
            mounts.add(
                    current.isEmpty()
                            ? mount.fields()
                            : SpecEdits.with(
                                    SpecEdits.with(mount.fields(), current.get().text("Source"), "Source"),
                                    current.get().texts("VolumeOptions", "Labels"),
                                    "VolumeOptions",
                                    "Labels"));
        }
        return mounts.isEmpty() ? service.spec() : SpecEdits.with(service.spec(), mounts, TASK, CONTAINER, "Mounts");
    }

    private Optional<JsonView> deployedMount(String service, JsonView wanted, Shipment shipment) {
        Stream<JsonView> own = deployed.mounts(service).stream();
        Stream<JsonView> matching = switch (shipment.kind()) {
            case WRITABLE ->
                Stream.concat(own, deployed.mounts())
                        .filter(mount -> mount.text("Source").equals(shipment.volume()));
            case READ_ONLY ->
                Stream.concat(own, deployed.mounts())
                        .filter(mount -> mount.text("Source").startsWith(shipment.volume() + "-"));
            case PER_TASK ->
                own.filter(mount ->
                        mount.text("Source").isEmpty() && mount.text("Target").equals(wanted.text("Target")));
        };
        return matching.filter(mount -> !tree(mount).isEmpty()).findFirst();
    }

    private static String tree(JsonView mount) {
        return mount.text("VolumeOptions", "Labels", SkepLabel.FILES.key());
    }

    /** Writes a shipment's files, and returns it with their location. It must not be read at its own. */
    Shipment stage(Shipment shipment) throws IOException {
        if (after.isIncomplete(shipment.path())) {
            diagnostics.error(
                    shipment.origin(),
                    "the files of " + shipment.path()
                            + " are not stored, and are not deployed in this form; make this change with skep stack deploy");
        }
        if (directory == null) {
            directory = Files.createTempDirectory("skep-edit");
        }
        String root = after.key(shipment.path());
        String name = root.substring(root.lastIndexOf('/') + 1);
        Path parent = Files.createTempDirectory(directory, "");
        Path location = inside(parent, name.matches("\\.*") ? "project" : name);
        for (Map.Entry<String, StackFiles.File> file : after.filesIn(root).entrySet()) {
            Path target = file.getKey().equals(root)
                    ? location
                    : inside(location, file.getKey().substring(root.equals(".") ? 0 : root.length() + 1));
            Files.createDirectories(Objects.requireNonNull(target.getParent()));
            Files.write(target, file.getValue().content().toByteArray());
            if (target.getFileSystem().supportedFileAttributeViews().contains("unix")) {
                // The umask of this process must not close the files to the task's user.
                Files.setAttribute(target, "unix:mode", after.mode(file.getKey()));
                for (Path each = target.getParent(); each != null && !each.equals(parent); each = each.getParent()) {
                    Files.setAttribute(each, "unix:mode", 0755);
                }
            }
        }
        return new Shipment(
                shipment.kind(),
                shipment.path(),
                location.toString(),
                shipment.volume(),
                shipment.origin(),
                shipment.mountPoints(),
                shipment.overwrite());
    }

    private static Path inside(Path parent, String relative) throws IOException {
        try {
            Path path = parent.resolve(relative).normalize();
            if (path.startsWith(parent)) {
                return path;
            }
            throw new IOException("invalid path \"" + relative + "\": it leads outside its mount");
        } catch (InvalidPathException e) {
            throw new IOException("invalid path \"" + relative + "\": " + e.getReason(), e);
        }
    }

    @Override
    public void close() throws IOException {
        if (directory != null) {
            try (Stream<Path> tree = Files.walk(directory)) {
                for (Path path : tree.toList().reversed()) {
                    Files.delete(path);
                }
            }
        }
    }
}
