package io.skep.operations.inventory;

import com.google.common.collect.Maps;
import io.skep.common.container.ProjectMember;
import io.skep.common.container.SavedApps;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ByteSizes;
import io.skep.common.text.ShellWords;
import io.skep.common.volume.AnonymousVolumeNames;
import io.skep.common.volume.OldData;
import io.skep.control.data.mount.BackupMounts;
import io.skep.engine.Engine;
import io.skep.engine.copy.PartialTree;
import io.skep.engine.file.HostMounts;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.linux.FileNames;
import io.skep.operations.backup.PathSaver;
import io.skep.operations.inventory.OwnerChoices.Choice;
import io.skep.task.data.path.HostPathCheck;
import io.skep.task.data.path.HostPathReader;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.AppBackup;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectRecipe.Sealed.Kind;
import io.skep.wire.SavedPaths;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Decides for each place of one app whether its backup saves it. It reads the host, and changes nothing. */
public final class AppSurvey {
    /** A larger directory that every app only reads is a library, and a larger upload waits for the other apps. */
    static final long LARGE_BYTES = 10L << 30;
    /** New data above this waits for the owner's decision. */
    static final long UNCONFIRMED_BYTES_MAX = 100L << 30;
    /** Smaller read-only mounts are settings, which may hold secrets. */
    private static final long SETTINGS_BYTES_MAX = 32 << 20;

    private static final Set<String> WITHOUT_DATA = Set.of(
            "autofs",
            "bpf",
            "cgroup",
            "cgroup2",
            "devpts",
            "devtmpfs",
            "mqueue",
            "nsfs",
            "overlay",
            "proc",
            "ramfs",
            "sysfs",
            "tmpfs");

    /** How to treat large data that has no backup yet. */
    public enum LargeData {
        SAVE,
        DEFER
    }

    private final Engine engine;
    private final NodeData inventory;
    private final String app;
    private final LargeData large;
    private final ProjectRecipe.Builder recipe;
    private final OwnerChoices choices;
    private final Set<String> savedBefore;
    private final List<Path> ofOthers;

    private final List<AppContents.Data> data = new ArrayList<>();
    private final List<AppContents.Sealed> sealed = new ArrayList<>();
    /** Everything that has been decided on, which the trees around it leave out. */
    private final Set<Path> decided = new HashSet<>();

    private final Map<Path, AppPlace> sealedRoots = new TreeMap<>();
    private final Set<SavedPaths.Entry> outlines = new LinkedHashSet<>();
    private final Set<String> disks = new TreeSet<>();

    /** @param recipe gets what is left out, and what a restore needs */
    public AppSurvey(Engine engine, NodeData inventory, LargeData large, ProjectRecipe.Builder recipe) {
        this.engine = engine;
        this.inventory = inventory;
        this.app = recipe.getName();
        this.large = large;
        this.recipe = recipe;
        this.choices = new OwnerChoices(engine, inventory, app);
        this.ofOthers = inventory.savedByOthers(app);
        this.savedBefore = inventory.scope().getRecordsList().stream()
                .filter(record -> record.getName().equals(app))
                .flatMap(record -> record.getDataList().stream())
                .map(ProjectBackup.Data::getSource)
                .collect(Collectors.toSet());
    }

    /** Adds only the sizes of what a backup would save to the recipe, which then has no secrets. */
    public void measure(HostSettings settings) throws IOException, InterruptedException {
        AppContents contents = run(settings);
        for (AppContents.Data each : contents.data()) {
            recipe.addDataBuilder()
                    .setName(each.name())
                    .setSource(each.place().source())
                    .setBytes(each.tree().bytesUpTo(Long.MAX_VALUE));
        }
        contents.sealed()
                .forEach(each -> recipe.addSealed(each.described().toBuilder().clearUnits()));
        recipe.clearFiles().clearDaemonSettings();
    }

    public AppContents run(HostSettings settings) throws IOException, InterruptedException {
        choices.unmatched()
                .forEach(text -> recipe.addOmissionsBuilder().setText(text).setUnmatched(true));
        // What the app writes comes first, and a directory before the paths inside it.
        for (AppPlace place : inventory.places(app).stream()
                .sorted(Comparator.comparing((AppPlace each) -> !each.isWritten())
                        .thenComparing(AppPlace::real))
                .toList()) {
            add(place);
        }
        addProjectFiles();
        for (DataUser member : inventory.members(app)) {
            addLayer(member);
            member.record().getHostConfig().getResources().getDevicesList().stream()
                    .filter(_ -> member.isRunning())
                    .forEach(device -> recipe.addNeeds(device.getPathOnHost()));
        }
        if (app.equals(SavedApps.NODE)) {
            recipe.setDaemonSettings(settings.portable());
            for (Path path : settings.paths()) {
                seal(Kind.SETTING, PartialTree.of(path, mountsBelow(path)), "");
            }
        }
        recipe.addAllDisks(disks).getFilesBuilder().addAllEntries(outlines);
        return new AppContents(data, sealed, inventory.members(app));
    }

    private void add(AppPlace place) throws InterruptedException {
        try {
            if (!inventory.isData(place)) {
                need(place);
            } else if (!inventory.isRecorded(place.real()) && !joinOuter(place)) {
                decide(place);
                decided.add(place.real());
                addInner(place);
            }
        } catch (IOException e) {
            decided.add(place.real());
            miss(place, String.valueOf(e.getMessage()));
        }
    }

    /** Returns whether a place is part of data that is saved already. */
    private boolean joinOuter(AppPlace place) throws IOException {
        for (AppContents.Data outer : data) {
            if (outer.tree().contains(place.real())) {
                AppPlace both = outer.place().withUses(place.uses());
                data.set(data.indexOf(outer), new AppContents.Data(outer.name(), both, outer.tree(), mode(both)));
                if (!place.isVolume()
                        && !place.real().toString().equals(place.source())
                        && Files.exists(place.real())) {
                    recipe.putRealPaths(place.source(), place.real().toString());
                    outlines.addAll(PathSaver.outline(Path.of(place.source()), false).stream()
                            .filter(SavedPaths.Entry::getLink)
                            .toList());
                }
                return true;
            }
        }
        return decided.contains(place.real());
    }

    /** A disk inside has its own place in a restore, and the owner may include a part of what is excluded. */
    private void addInner(AppPlace outer) throws IOException, InterruptedException {
        if (outer.isVolume() || !Files.isDirectory(outer.real())) {
            return;
        }
        boolean saved = sealedRoots.containsKey(outer.real())
                || data.stream().anyMatch(each -> each.tree().root().equals(outer.real()));
        List<Path> inner = new ArrayList<>(choices.below(outer.real(), Choice.INCLUDED::equals));
        HostMounts.all().stream()
                .filter(mount ->
                        saved && mount.target().startsWith(outer.real()) && !WITHOUT_DATA.contains(mount.type()))
                .forEach(mount -> inner.add(mount.target()));
        for (Path path : new TreeSet<>(inner)) {
            if (ofOthers.stream()
                    .noneMatch(other ->
                            path.startsWith(other) && other.startsWith(outer.real()) && !other.equals(outer.real()))) {
                add(new AppPlace(path.toString(), path, outer.uses()));
            }
        }
    }

    private void decide(AppPlace place) throws IOException, InterruptedException {
        Volume volume = place.isVolume() ? engine.volumes().find(place.source()) : null;
        Optional<Choice> choice = choices.of(place.real());
        if (place.isVolume() && (volume == null || inventory.isNoData(volume))) {
            return;
        } else if (choice.equals(Optional.of(Choice.DISPOSABLE))) {
            if (!place.isVolume() && Files.exists(place.real())) {
                outline(place.source(), Files.isDirectory(place.real()));
            }
        } else if (choice.isPresent() && choice.get() != Choice.INCLUDED) {
            leaveOut(place, choice.get().reason);
        } else if (!place.isWritten() && inventory.isSavedByWriter(app, place.real())) {
            need(place);
        } else if (volume == null) {
            decideOnPath(place);
        } else if (VolumeGeneration.appliesTo(volume)) {
            addData(place);
        } else if (place.isWritten()) {
            throw new IOException(
                    "it is on another server or has a plugin; back it up there, and run \"skep backup exclude "
                            + place.source() + "\"");
        } else {
            leaveOut(place, "it is on another server or has a plugin, and the app only reads it");
        }
    }

    private void decideOnPath(AppPlace place) throws IOException, InterruptedException {
        HostPathReader.Found found = HostPathCheck.read(place.source());
        boolean included = choices.includes(place.real());
        if (!found.unmounted().isEmpty() && !found.state().getHasFiles()) {
            throw new IOException("the file system at " + found.unmounted() + " is not mounted; mount it");
        } else if (!found.exists()) {
            if (place.isInUse()
                    || savedBefore.contains(place.source())
                    || place.uses().isEmpty()) {
                throw new IOException("it does not exist; check that its disk is mounted");
            }
            return;
        }
        if (!place.real().toString().equals(place.source())) {
            recipe.putRealPaths(place.source(), place.real().toString());
        }
        if (!Files.isDirectory(place.real()) && !Files.isRegularFile(place.real())) {
            need(place);
        } else if (found.state().getTemporary() && place.real().startsWith("/tmp") && !included) {
            outline(place.source(), Files.isDirectory(place.real()));
        } else if (found.state().getShared() && !included) {
            if (place.isWritten()) {
                throw new IOException("it is on a file server; " + decision(place.source()));
            }
            leaveOut(place, "it is on a file server, and the app only reads it");
        } else if (place.isWritten() || included || savedBefore.contains(place.source())) {
            addData(place);
        } else {
            long bytes = tree(place.real()).bytesUpTo(LARGE_BYTES);
            if (bytes > LARGE_BYTES) {
                leaveOut(place, "it is a library of over " + ByteSizes.format(LARGE_BYTES) + " that apps only read");
            } else if (bytes > SETTINGS_BYTES_MAX) {
                addData(place);
            } else {
                sealedRoots.put(place.real(), place);
            }
        }
    }

    private static String decision(String source) {
        return "run \"skep backup include " + ShellWords.quote(source) + "\" or \"skep backup exclude "
                + ShellWords.quote(source) + "\"";
    }

    private PartialTree tree(Path root) throws IOException {
        return PartialTree.of(
                root,
                Stream.of(
                                ofOthers,
                                decided,
                                mountsBelow(root),
                                choices.below(root, choice -> choice != Choice.INCLUDED))
                        .flatMap(Collection::stream)
                        .toList());
    }

    private static List<Path> mountsBelow(Path root) throws IOException {
        return HostMounts.all().stream()
                .map(HostMounts.MountInfo::target)
                .filter(target -> target.startsWith(root))
                .toList();
    }

    private void addData(AppPlace place) throws IOException {
        PartialTree tree = tree(place.real());
        if (!savedBefore.contains(place.source()) && !admit(place, tree.bytesUpTo(Long.MAX_VALUE))) {
            return;
        }
        if (!place.isVolume()) {
            outline(place.source(), false);
        }
        for (Path excluded :
                choices.below(place.real(), choice -> choice != Choice.INCLUDED && choice != Choice.DISPOSABLE)) {
            if (Files.exists(excluded)) {
                String source = place.source() + "/" + place.real().relativize(excluded);
                recipe.addOmissionsBuilder()
                        .setSource(source)
                        .setText(source + ": " + choices.of(excluded).orElseThrow().reason);
            }
        }
        Set<String> taken = data.stream().map(AppContents.Data::name).collect(Collectors.toSet());
        data.add(new AppContents.Data(OldData.unused(name(place), taken::contains), place, tree, mode(place)));
    }

    /** Returns whether new data of this size is uploaded now. */
    private boolean admit(AppPlace place, long bytes) throws IOException {
        String location = inventory.scope().getRepositoryLocation();
        if (bytes > UNCONFIRMED_BYTES_MAX && !choices.includes(place.real())) {
            throw new IOException("it has " + ByteSizes.format(bytes) + "; " + decision(place.source()));
        } else if (bytes > LARGE_BYTES
                && location.startsWith("/")
                && Files.isDirectory(Path.of(location))
                && bytes > Files.getFileStore(Path.of(location)).getUsableSpace()) {
            throw new IOException("its " + ByteSizes.format(bytes)
                    + " do not fit into the repository; free space there, or run \"skep backup exclude "
                    + ShellWords.quote(place.source()) + "\"");
        } else if (bytes > LARGE_BYTES && large == LargeData.DEFER) {
            miss(place, "its first upload has not finished").setDeferred(true);
            return false;
        }
        return true;
    }

    private String name(AppPlace place) {
        if (!place.isVolume()) {
            return BackupMounts.bindName(app, place.source());
        } else if (place.uses().isEmpty()
                || !NodeData.isAnonymous(engine.volumes().require(place.source()))) {
            return place.source();
        }
        AppPlace.Use first = place.uses().stream()
                .min(Comparator.comparing((AppPlace.Use use) -> use.user().service())
                        .thenComparing(use -> use.user().record().getName()))
                .orElseThrow();
        return app + "." + first.user().service() + "." + first.user().labels().getOrDefault(ProjectMember.NUMBER, "1")
                + AnonymousVolumeNames.words(first.mount().getDestination());
    }

    private String mode(AppPlace place) {
        Volume volume = place.isVolume() ? engine.volumes().find(place.source()) : null;
        String own = volume == null
                ? ""
                : volume.getLabelsOrDefault(SkepLabel.BACKUP.key(), "").toLowerCase(Locale.ROOT);
        String mode = DataUser.MODES.contains(own) ? own : place.mode();
        // The owner has included it all the same. Only its service may stop a task.
        return mode.equals("off") || (mode.equals("stop") && SavedApps.isStack(app)) ? "pause" : mode;
    }

    private void addProjectFiles() throws IOException, InterruptedException {
        List<Path> wide = new ArrayList<>();
        for (String directory : inventory.directories(app)) {
            Path real = inventory.real(directory);
            recipe.setDirectory(directory);
            if (!NodeData.isWide(real)) {
                addFiles(directory);
            } else if (!AppPlace.isOfSystem(real.toString())) {
                wide.add(real);
            }
        }
        for (Map<String, String> labels :
                ComposeFileFinder.distinct(inventory.users(app).stream().map(DataUser::labels))) {
            ComposeFileFinder compose = new ComposeFileFinder(labels);
            for (String path : Stream.concat(compose.all().stream(), compose.buildContexts().stream())
                    .toList()) {
                if (Files.exists(Path.of(path))) {
                    addFiles(path);
                } else if (compose.named().contains(path)) {
                    recipe.addOmissionsBuilder()
                            .setText(path
                                    + ", which is not on the host; the app would run, but Compose could not change it");
                } else {
                    recipe.getFilesBuilder().addAbsent(path);
                }
            }
        }
        // Before the directories around them, which leave them out.
        for (AppPlace place : List.copyOf(sealedRoots.values())) {
            addInner(place);
        }
        decided.removeAll(sealedRoots.keySet());
        for (AppPlace place : sealedRoots.values()) {
            outline(place.source(), Files.isDirectory(place.real()));
            if (sealed.stream().noneMatch(outer -> outer.contains(place.real()))) {
                seal(Kind.PATH, tree(place.real()), "");
            }
        }
        for (Path directory : wide) {
            List<String> others = PathSwap.entries(directory, _ -> true).stream()
                    .filter(entry -> !Files.isRegularFile(entry, LinkOption.NOFOLLOW_LINKS)
                            || entry.toFile().length() > SETTINGS_BYTES_MAX
                            || sealedRoots.containsKey(entry))
                    .map(entry -> FileNames.decode(entry.getFileName()))
                    .toList();
            seal(Kind.TOP_FILES, tree(directory).without(others), "");
        }
    }

    private void addFiles(String path) throws IOException {
        AppPlace place = new AppPlace(path, inventory.real(path), List.of());
        Optional<Choice> choice = choices.of(place.real());
        if (!inventory.isData(place)
                || inventory.isRecorded(place.real())
                || NodeData.isWide(place.real())
                || joinOuter(place)) {
            return;
        } else if (choice.isPresent() && choice.get() != Choice.INCLUDED) {
            leaveOut(place, choice.get().reason);
        } else {
            sealedRoots.putIfAbsent(place.real(), place);
        }
    }

    static Optional<Path> layerOf(DataUser user) {
        return Optional.ofNullable(user.container())
                .map(container -> container.layerDirectories().get("UpperDir"))
                .map(Path::of);
    }

    private void addLayer(DataUser member) throws IOException {
        Optional<Path> layer = layerOf(member);
        if (layer.isPresent() && !member.mode().equals("off")) {
            seal(Kind.LAYER, tree(layer.get().toRealPath()), member.record().getId());
        }
    }

    private void seal(Kind kind, PartialTree tree, String containerId) {
        AppPlace whole = new AppPlace(tree.root().toString(), tree.root(), List.of());
        try {
            FileSurvey survey = new FileSurvey(tree);
            List<PartialTree> bulk = new ArrayList<>();
            for (Map.Entry<String, Long> part : survey.bulk().entrySet()) {
                Path path = tree.root().resolve(part.getKey());
                if (part.getValue() <= UNCONFIRMED_BYTES_MAX || choices.includes(path)) {
                    bulk.add(PartialTree.of(path, List.of()));
                } else {
                    miss(
                            new AppPlace(path.toString(), path, List.of()),
                            "it has " + ByteSizes.format(part.getValue()) + "; " + decision(path.toString()));
                    seal(kind, tree.without(List.of(part.getKey())), containerId);
                    return;
                }
            }
            ProjectRecipe.Sealed described = ProjectRecipe.Sealed.newBuilder()
                    .setKind(kind)
                    .setPath(tree.root().toString())
                    .setContainerId(containerId)
                    .putAllUnits(Maps.filterKeys(survey.units(), StandardCharsets.UTF_8.newEncoder()::canEncode))
                    .setBytes(survey.bytes())
                    .build();
            sealed.add(
                    new AppContents.Sealed(described, tree.without(survey.bulk().keySet()), bulk));
            if (kind == Kind.PATH || kind == Kind.TOP_FILES) {
                for (String unit : described.getUnitsMap().keySet()) {
                    if (unit.contains("/")) {
                        outline(
                                tree.root()
                                        .resolve(unit)
                                        .resolveSibling(".")
                                        .normalize()
                                        .toString(),
                                true);
                    }
                }
            }
        } catch (IOException e) {
            miss(whole, String.valueOf(e.getMessage()));
        }
    }

    private void outline(String path, boolean itself) throws IOException {
        outlines.addAll(PathSaver.outline(Path.of(path), itself));
        disks.add(HostMounts.containing(Path.of(path).toRealPath()).target().toString());
    }

    private void need(AppPlace place) {
        if (place.isInUse()
                && !SavedApps.isStack(app)
                && place.uses().stream()
                        .anyMatch(use -> NodeData.source(engine, use.mount()).equals(place.source()))) {
            recipe.addNeeds(place.source());
        }
    }

    private void leaveOut(AppPlace place, String reason) {
        recipe.addOmissionsBuilder().setSource(place.source()).setText(place.title() + ": " + reason);
        need(place);
    }

    private AppBackup.Omission.Builder miss(AppPlace place, String reason) {
        need(place);
        if (savedBefore.contains(place.source())) {
            recipe.addLost(place.source());
        }
        return recipe.addOmissionsBuilder()
                .setSource(place.source())
                .setText(place.title() + ": " + reason)
                .setMissing(true);
    }
}
