package io.skep.compose.spec;

import io.skep.apitypes.volume.UsedData;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ShellWords;
import io.skep.common.volume.MountLabels;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ProjectFiles;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides which bind mounts are paths in a stack's {@link ProjectHome}, and labels their services.
 *
 * <p>A stack gets a home when {@code skep compose} runs on a node, unless its relative paths already have data in
 * another form. From then on, every command resolves the writable paths there. The content of those is never read.
 */
final class InPlaceMounts {
    private final StackScope scope;
    private final BindOptions options;
    private final CommandSite site;
    private final ProjectFiles files;
    private final List<Bind> binds = new ArrayList<>();
    private final List<Bind> inPlace = new ArrayList<>();
    private final @Nullable ProjectHome home;

    private record Bind(String service, ComposeNode mount) {
        String source() {
            return mount.get("source").text();
        }

        String target() {
            return MountLabels.normalized(mount.get("target").text());
        }

        boolean isWritable() {
            return !mount.get("read_only").flag();
        }

        boolean isRelative() {
            return RelativeSources.isRelative(mount);
        }
    }

    InPlaceMounts(StackScope scope, BindOptions options) {
        this.scope = scope;
        this.options = options;
        this.site = options.site();
        this.files = scope.project().files();
        // The other nodes of a global service do not have the directory.
        scope.project()
                .services()
                .forEach((key, service) -> service.get("volumes").items().stream()
                        .filter(mount -> mount.get("type").text().equals("bind")
                                && ConvertedMount.of(scope, mount) == null
                                && !service.get("deploy").get("mode").text().startsWith("global"))
                        .forEach(mount -> binds.add(new Bind(scope.serviceName(key), mount))));
        ProjectHome deployed = ProjectHome.of(scope.deployed());
        ProjectHome chosen = choose(deployed);
        if (chosen != null) {
            select(chosen);
        }
        boolean keepsHome = deployed != null
                && (!scope.deployed().specs().isEmpty() || !options.overwrite().isEmpty());
        home = inPlace.isEmpty() && !keepsHome ? null : chosen;
    }

    private @Nullable ProjectHome choose(@Nullable ProjectHome deployed) {
        if (site.nodeId().isEmpty()) {
            return deployed;
        }
        ProjectHome here = new ProjectHome(site.nodeId(), files.absolute("."));
        if (deployed == null) {
            return site.forCompose()
                            && !shipsData()
                            && binds.stream()
                                    .noneMatch(bind -> bind.isRelative() && bind.isWritable() && hasOtherForm(bind))
                    ? here
                    : null;
        } else if (!deployed.nodeId().equals(here.nodeId())) {
            return site.nodeNames().containsKey(deployed.nodeId()) ? deployed : here;
        }
        return !isHere(deployed) && (scope.deployed().specs().isEmpty() || hasMoved(deployed)) ? here : deployed;
    }

    /** A second checkout lacks files that the first one has. A project that was moved or copied does not. */
    private boolean hasMoved(ProjectHome from) {
        return files.kind(from.directory()) == ProjectFiles.Kind.MISSING
                || scope.deployed().specs().entrySet().stream()
                        .flatMap(service -> scope.deployed().mounts(service.getKey()).stream()
                                .filter(mount -> MountLabels.projectDirectory(
                                                service.getValue().texts("Labels"), mount.text("Target"))
                                        .equals(from.directory())))
                        .map(mount -> mount.text("Source"))
                        .allMatch(path -> files.hasNamesOf(MountLabels.relative(from.directory(), path), path));
    }

    private boolean isHere(ProjectHome other) {
        return other.nodeId().equals(site.nodeId())
                && (other.directory().equals(files.absolute(".")) || ".".equals(files.inProject(other.directory())));
    }

    private boolean shipsData() {
        return scope.deployed()
                .mounts()
                .anyMatch(mount -> !mount.flag("ReadOnly")
                        && !mount.text("Source").isEmpty()
                        && mount.has("VolumeOptions", "Labels", SkepLabel.FILES.key()));
    }

    /** Returns whether a relative path has been deployed as a volume, or by the docker CLI as a path of any node. */
    private boolean hasOtherForm(Bind bind) {
        return hasVolume(bind) || last(bind).text("Source").equals(files.absolute(bind.source()));
    }

    private boolean hasVolume(Bind bind) {
        String stack = scope.project().name();
        return scope.deployed().hasVolumeFor(stack, bind.source())
                || RelativeSources.withParents(bind.source()).stream()
                        .anyMatch(
                                parent -> last(bind).text("Source").equals(RelativeSources.objectName(stack, parent)));
    }

    private JsonView last(Bind bind) {
        return scope.deployed()
                .lastMount(bind.service(), bind.mount().get("target").text());
    }

    private boolean wasInPlace(Bind bind) {
        Map<String, String> labels = scope.deployed()
                .specs()
                .getOrDefault(bind.service(), JsonView.EMPTY)
                .texts("Labels");
        String directory = MountLabels.projectDirectory(labels, bind.target());
        return !directory.isEmpty()
                && last(bind).text("Source").equals(new ProjectHome("", directory).resolve(bind.source()));
    }

    private void select(ProjectHome at) {
        List<Bind> candidates =
                binds.stream().filter(bind -> isCandidate(bind, at)).toList();
        List<String> written = candidates.stream()
                .filter(Bind::isWritable)
                .map(bind -> at.resolve(bind.source()))
                .toList();
        for (Bind bind : candidates) {
            String path = at.resolve(bind.source());
            if (!bind.isRelative()
                    || wasInPlace(bind)
                    || written.stream().anyMatch(other -> MountLabels.overlap(path, other))
                    || (isHere(at) && isLibrary(bind, path))) {
                inPlace.add(bind);
            }
        }
    }

    private boolean isCandidate(Bind bind, ProjectHome at) {
        if (bind.isRelative()) {
            return RelativeSources.withParents(bind.source()).stream().noneMatch(options.overwrite()::contains)
                    && (wasInPlace(bind) || !hasVolume(bind));
        }
        // As with ${PWD}/data, or in the file that the dashboard exports.
        return wasInPlace(bind)
                || (AbsoluteSources.isCandidate(bind.mount())
                        && bind.source().startsWith(at.directory() + "/")
                        && (!scope.deployed().specs().containsKey(bind.service())
                                || !last(bind).text("Source").equals(bind.source())));
    }

    /** Tells a new read-only mount of files that others supply from one of settings, which are shipped. */
    private boolean isLibrary(Bind bind, String path) {
        if (last(bind).has("VolumeOptions", "Labels", SkepLabel.FILES.key())) {
            return false;
        }
        return switch (files.kind(bind.source())) {
            case MISSING, EMPTY_DIRECTORY, OTHER -> true;
            case FILE, EXECUTABLE -> !files.isEasyToShip(bind.source());
            case DIRECTORY ->
                bind.source().startsWith("..")
                        || site.writtenPaths().stream().anyMatch(other -> MountLabels.isWithin(other, path))
                        || !files.isEasyToShip(bind.source());
        };
    }

    /** Returns the host path of a service's mount, or null if it is not used in place. */
    @Nullable
    String path(String key, ComposeNode mount) {
        Bind given = new Bind(scope.serviceName(key), mount);
        return home != null
                        && inPlace.stream()
                                .anyMatch(bind -> bind.service().equals(given.service())
                                        && bind.target().equals(given.target()))
                ? home.resolve(given.source())
                : null;
    }

    /** Every service gets the home, so that the stack keeps it whichever of them are deployed. */
    StackModel.Service labelled(StackModel.Service service) {
        if (home == null) {
            return service;
        }
        JsonView spec = new JsonView(service.spec());
        Map<String, String> labels = new LinkedHashMap<>(spec.texts("Labels"));
        labels.put(SkepLabel.PROJECT_DIRECTORY.key(), home.directory());
        labels.put(SkepLabel.PROJECT_NODE.key(), home.nodeId());
        for (Bind bind : inPlace) {
            if (!bind.service().equals(service.name())) {
                continue;
            }
            if (bind.target().contains(",")) {
                scope.diagnostics()
                        .error(
                                bind.mount().get("target"),
                                "the target of a project's path cannot have a comma; use another one, or a volume");
            }
            add(labels, SkepLabel.PROJECT_MOUNTS, bind.target());
            SkepLabel protection =
                    spec.has("Mode", "ReplicatedJob") || isDecided(labels, bind) ? null : protection(bind, home);
            if (protection != null) {
                add(labels, protection, bind.target());
            }
        }
        Map<String, Object> changed = new LinkedHashMap<>(service.spec());
        changed.put("Labels", labels);
        return new StackModel.Service(service.name(), service.origin(), changed, service.build());
    }

    private static boolean isDecided(Map<String, String> labels, Bind bind) {
        return Stream.of(
                        SkepLabel.DATA_MOUNTS,
                        SkepLabel.BACKUP_MOUNTS,
                        SkepLabel.BACKUP_DISPOSABLE,
                        SkepLabel.BACKUP_ELSEWHERE)
                .flatMap(label -> MountLabels.entries(labels, label.key()).stream())
                .anyMatch(target -> MountLabels.normalized(target.strip()).equals(bind.target()));
    }

    /** A rollback must replace neither a system directory nor the project itself, so those are only backed up. */
    private @Nullable SkepLabel protection(Bind bind, ProjectHome at) {
        String path = at.resolve(bind.source());
        if (!bind.isWritable()) {
            // A reader has to move with its writer.
            return MountLabels.isReplaceable(path)
                            && inPlace.stream()
                                    .anyMatch(other -> other.isWritable()
                                            && MountLabels.isWithin(path, at.resolve(other.source()))
                                            && protection(other, at) == SkepLabel.DATA_MOUNTS)
                    ? SkepLabel.DATA_MOUNTS
                    : null;
        } else if (MountLabels.isReplaceable(path)) {
            return MountLabels.isWithin(at.directory(), path) ? SkepLabel.BACKUP_MOUNTS : SkepLabel.DATA_MOUNTS;
        }
        return path.matches("/(etc|usr)/.+/.+") && !path.matches(".*\\.sock(et)?") ? SkepLabel.BACKUP_MOUNTS : null;
    }

    private static void add(Map<String, String> labels, SkepLabel label, String target) {
        Set<String> targets = new TreeSet<>(MountLabels.entries(labels, label.key()));
        targets.add(target);
        labels.put(label.key(), String.join(",", targets));
    }

    /** Says where the data lives, unless that is this directory and was so before. */
    void report(List<Shipment> shipments) {
        for (Shipment shipment : shipments) {
            if (site.forCompose() && shipment.kind() == Shipment.Kind.WRITABLE) {
                String node = scope.deployed().earlier().mounts().stream()
                        .filter(mount -> mount.source().equals(shipment.volume())
                                && !mount.node().isEmpty())
                        .map(mount -> "on node " + mount.node())
                        .findFirst()
                        .orElse("on a node of the cluster");
                scope.diagnostics()
                        .note(
                                shipment.origin(),
                                "the data of " + shipment.path() + " lives in the volume " + shipment.volume() + " "
                                        + node
                                        + ", and what the app writes does not appear in this directory; to fetch it, run: skep compose cp "
                                        + ShellWords.quote(shipment.path()) + " DESTINATION");
            }
        }
        if (home == null || inPlace.isEmpty()) {
            return;
        }
        ComposeNode origin = inPlace.getFirst().mount().get("source");
        String place =
                "the data of " + inPlace.stream().map(Bind::source).distinct().collect(Collectors.joining(", "))
                        + " lives in the project directory " + home.directory() + " on node " + nodeName(home.nodeId());
        if (isHere(home)) {
            if (!home.equals(ProjectHome.of(scope.deployed()))
                    || !inPlace.stream().allMatch(this::wasInPlace)) {
                scope.diagnostics().note(origin, place + ", and is used in place");
            }
        } else if (home.nodeId().equals(site.nodeId())) {
            scope.diagnostics()
                    .warning(
                            origin,
                            place
                                    + ", and this directory lacks it; to use this one, move the data here. For a second stack, give the project another name");
        } else if (inPlace.stream().anyMatch(Bind::isRelative)) {
            scope.diagnostics()
                    .note(
                            origin,
                            place
                                    + ", so the files at these paths here are not used; copy files to and from there with skep compose cp");
        }
    }

    private String nodeName(String id) {
        return scope.deployed().earlier().mounts().stream()
                .filter(mount -> mount.nodeId().equals(id))
                .map(UsedData.Mount::node)
                .findFirst()
                .orElse(site.nodeNames().getOrDefault(id, id));
    }
}
