package io.skep.operations.inventory;

import io.skep.common.container.ProjectMember;
import io.skep.common.container.SavedApps;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.copy.PartialTree;
import io.skep.engine.project.LocalProject;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.MountPoint;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.Volumes;
import io.skep.wire.BackupRule;
import io.skep.wire.BackupScope;
import io.skep.wire.ProjectBackup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Gives each container, volume and mounted host path of this node to its apps. It reads no directory. */
public final class NodeData {
    static final String TASK_SERVICE_ID = "com.docker.swarm.service.id";
    static final String TASK_SERVICE_NAME = "com.docker.swarm.service.name";

    private static final Pattern WIDE = Pattern.compile("/|/(home(/[^/]+)?|root|tmp|var/tmp|media|mnt)");

    private final Engine engine;
    private final BackupScope scope;
    private final Path dataRoot;
    private final List<LocalProject> projects;
    private final Map<String, List<DataUser>> users = new TreeMap<>();
    /** By app and source. */
    private final Map<String, Map<String, AppPlace>> places = new TreeMap<>();

    private final Map<String, Set<String>> directories = new TreeMap<>();
    private final Map<String, Path> realPaths = new HashMap<>();

    public NodeData(Engine engine, FormerContainers former, BackupScope scope) throws IOException {
        this.engine = engine;
        this.scope = scope;
        this.dataRoot = engine.settings().dataRoot().toRealPath();
        this.projects = LocalProject.all(engine.containers());
        addContainers(former);
        addVolumes();
        scope.getDirectoriesMap().forEach(this::addDirectory);
        for (ProjectBackup record : scope.getRecordsList()) {
            addDirectory(record.getName(), record.getDirectory());
            record.getDataList().stream()
                    .map(ProjectBackup.Data::getSource)
                    .filter(source -> source.startsWith("/") ? Files.exists(real(source)) : isNamed(source))
                    .filter(source -> SavedApps.isProject(record.getName()) || !isOfAnyApp(real(source)))
                    .forEach(source -> add(record.getName(), source, List.of()));
        }
        scope.getRulesList().stream()
                .filter(rule -> rule.getChoice() == BackupRule.Choice.INCLUDE
                        && rule.getSource().startsWith("/"))
                .filter(rule -> !isOfAnyApp(real(rule.getSource())))
                .forEach(rule -> add(SavedApps.NODE, rule.getSource(), List.of()));
    }

    private void addContainers(FormerContainers former) throws IOException {
        Set<String> roles = new HashSet<>();
        for (Container container : engine.containers().listed()) {
            ContainerRecord record = container.record();
            Map<String, String> labels = ownLabels(engine, record);
            labels.putAll(scope.getServicesOrDefault(
                            labels.getOrDefault(TASK_SERVICE_ID, ""), BackupScope.ServiceLabels.getDefaultInstance())
                    .getLabelsMap());
            former.remember(record);
            roles.add(FormerContainers.role(record));
            add(new DataUser(appOf(record), record, labels, container));
        }
        for (ContainerRecord record : former.all()) {
            Map<String, String> labels = record.getConfig().getLabelsMap();
            if (roles.contains(FormerContainers.role(record))) {
                continue;
            }
            if (Files.notExists(real(labels.getOrDefault(ProjectMember.DIRECTORY, "/")))
                    && record.getMountsList().stream().noneMatch(this::remains)) {
                former.forget(record);
            } else {
                List<MountPoint> left =
                        record.getMountsList().stream().filter(this::remains).toList();
                add(new DataUser(
                        labels.getOrDefault(ProjectMember.PROJECT, SavedApps.NODE),
                        record.toBuilder().clearMounts().addAllMounts(left).build(),
                        labels,
                        null));
            }
        }
    }

    /** An image must not run a command, or keep data out of the backup. */
    public static Map<String, String> ownLabels(Engine engine, ContainerRecord record) {
        Map<String, String> labels = new HashMap<>(record.getConfig().getLabelsMap());
        if (labels.keySet().stream().anyMatch(key -> key.startsWith(SkepLabel.PREFIX))) {
            engine.containers().imageLabels(record).forEach((key, value) -> {
                if (key.startsWith(SkepLabel.PREFIX)) {
                    labels.remove(key, value);
                }
            });
        }
        return labels;
    }

    private boolean remains(MountPoint mount) {
        return mount.getType().equals("volume")
                ? isNamed(mount.getName())
                : mount.getType().equals("bind")
                        && !AppPlace.isOfSystem(mount.getSource())
                        && Files.exists(real(mount.getSource()));
    }

    private boolean isNamed(String volume) {
        Volume found = engine.volumes().find(volume);
        return found != null && !isAnonymous(found);
    }

    public static boolean isAnonymous(Volume volume) {
        return volume.containsLabels(Volumes.ANONYMOUS) || volume.getName().matches("[0-9a-f]{64}");
    }

    /** Returns the app whose data a container uses. */
    public String appOf(ContainerRecord record) {
        Map<String, String> labels = record.getConfig().getLabelsMap();
        if (labels.containsKey(TASK_SERVICE_ID)) {
            return SavedApps.ofStack(labels.getOrDefault(
                    StackLabels.NAMESPACE, StackLabels.SINGLE_SERVICE + labels.getOrDefault(TASK_SERVICE_NAME, "")));
        }
        return ProjectMember.projectOf(labels)
                .filter(ProjectMember::isName)
                .or(() -> projects.stream()
                        .filter(project -> project.standalone()
                                && project.members().getFirst().record().getId().equals(record.getId()))
                        .map(LocalProject::name)
                        .findFirst())
                .orElse(SavedApps.NODE);
    }

    private void add(DataUser user) {
        users.computeIfAbsent(user.app(), _ -> new ArrayList<>()).add(user);
        if (SavedApps.isProject(user.app())) {
            addDirectory(user.app(), user.labels().getOrDefault(ProjectMember.DIRECTORY, ""));
        }
        for (MountPoint mount : user.record().getMountsList()) {
            // The volumes and secrets of an ended task are no longer in use.
            if (List.of("volume", "bind").contains(mount.getType())
                    && (!user.isTask() || user.isRunning() || remains(mount))) {
                add(user.app(), source(engine, mount), List.of(new AppPlace.Use(user, mount)));
            }
        }
    }

    /** Returns a volume's name or a host path. A volume with {@code o=bind} stands for its device. */
    public static String source(Engine engine, MountPoint mount) {
        if (!mount.getType().equals("volume")) {
            return MountLabels.normalized(mount.getSource());
        }
        Volume volume = engine.volumes().find(mount.getName());
        return volume == null ? mount.getName() : source(volume);
    }

    private static String source(Volume volume) {
        String device = volume.getOptionsOrDefault("device", "");
        return device.startsWith("/") && volume.getOptionsOrDefault("o", "").matches("(.*,)?r?bind(,.*)?")
                ? MountLabels.normalized(device)
                : volume.getName();
    }

    private void add(String app, String source, List<AppPlace.Use> uses) {
        Path real = real(source);
        // A bind into a volume's directory uses that volume.
        String name = source.startsWith("/") && real.startsWith(dataRoot)
                ? engine.volumes().all().stream()
                        .map(Volume::getName)
                        .filter(volume -> real.startsWith(real(volume)))
                        .findFirst()
                        .orElse(source)
                : source;
        places.computeIfAbsent(app, _ -> new TreeMap<>())
                .merge(name, new AppPlace(name, real(name), uses), (known, _) -> known.withUses(uses));
    }

    private void addVolumes() {
        Set<String> mounted =
                places.values().stream().flatMap(each -> each.keySet().stream()).collect(Collectors.toSet());
        for (Volume volume : engine.volumes().all()) {
            if (mounted.contains(source(volume))
                    || isAnonymous(volume)
                    || isNoData(volume)
                    || isRecorded(real(source(volume)))) {
                continue;
            }
            String project = volume.getLabelsOrDefault(ProjectMember.PROJECT, "");
            String stack = volume.getLabelsOrDefault(StackLabels.NAMESPACE, "");
            add(
                    !stack.isEmpty() && users.containsKey(SavedApps.ofStack(stack))
                            ? SavedApps.ofStack(stack)
                            : ProjectMember.isName(project) ? project : SavedApps.NODE,
                    source(volume),
                    List.of());
        }
    }

    boolean isNoData(Volume volume) {
        return Volumes.isOldData(volume)
                || engine.volumes().isCache(volume.getName())
                || volume.getOptionsOrDefault("type", "").equals("tmpfs")
                || volume.containsLabels(SkepLabel.FILES.key());
    }

    private void addDirectory(String app, String directory) {
        if (directory.startsWith("/") && Files.isDirectory(real(directory))) {
            directories.computeIfAbsent(app, _ -> new TreeSet<>()).add(MountLabels.normalized(directory));
        }
    }

    /** Takes a host path, or a volume's name with an optional path inside. The latter is relative if it is not here. */
    public Path real(String source) {
        return realPaths.computeIfAbsent(source, _ -> {
            if (source.startsWith("/")) {
                return engine.containers().holds().realPath(source);
            }
            String[] parts = source.split("/", 2);
            Volume volume = engine.volumes().find(parts[0]);
            return volume == null || volume.getMountpoint().isEmpty()
                    ? Path.of(source)
                    : engine.containers()
                            .holds()
                            .realPath(source(volume).startsWith("/") ? source(volume) : volume.getMountpoint())
                            .resolve(parts.length == 1 ? "" : parts[1]);
        });
    }

    private boolean isOfAnyApp(Path path) {
        return Stream.concat(
                        places.values().stream()
                                .flatMap(each -> each.values().stream())
                                .filter(this::isData)
                                .map(AppPlace::real),
                        directories.keySet().stream().flatMap(this::wholeDirectories))
                .anyMatch(path::startsWith);
    }

    /** Returns false for the system's files, Skep's own and the repository. */
    boolean isData(AppPlace place) {
        return place.isVolume()
                || !(AppPlace.isOfSystem(place.source())
                        || AppPlace.isOfSystem(place.real().toString())
                        || ownTrees().stream().anyMatch(place.real()::startsWith));
    }

    List<Path> ownTrees() {
        return Stream.concat(
                        Stream.of(dataRoot, real(engine.settings().execRoot().toString())),
                        Stream.concat(Stream.of(scope.getRepositoryLocation()), scope.getOtherLocationsList().stream())
                                .filter(location -> location.startsWith("/"))
                                .map(this::real))
                .toList();
    }

    /** Returns whether a path is in the data of a volume record, which has backups of its own. */
    boolean isRecorded(Path path) {
        return recorded().anyMatch(path::startsWith);
    }

    /** Returns the disk space of a volume or a host path; 0 if this node lacks it. */
    public long bytes(String source) throws IOException {
        Path real = real(source);
        return real.isAbsolute() && Files.exists(real)
                ? PartialTree.of(real, List.of()).bytesUpTo(Long.MAX_VALUE)
                : 0;
    }

    Stream<Path> recorded() {
        return scope.getRecordedList().stream().map(this::real);
    }

    /** Returns whether a project's directory has much besides the project. */
    public static boolean isWide(Path directory) {
        return WIDE.matcher(directory.toString()).matches() || AppPlace.isOfSystem(directory.toString());
    }

    Stream<Path> wholeDirectories(String app) {
        return directories(app).stream().map(this::real).filter(directory -> !isWide(directory));
    }

    private Stream<Path> writtenByOthers(String app) {
        return places.entrySet().stream()
                .filter(other -> !other.getKey().equals(app))
                .flatMap(other -> other.getValue().values().stream())
                .filter(place -> place.isWritten() && isData(place))
                .map(AppPlace::real);
    }

    /**
     * Returns the other apps whose containers can write exactly this volume or host path. There are none for what
     * Compose has created for this app, or what is in its directory: the others are its guests, such as a backup tool.
     */
    public Set<String> otherWriters(String app, String source) {
        Volume volume = source.startsWith("/") ? null : engine.volumes().find(source);
        if ((volume != null
                        && volume.getLabelsOrDefault(ProjectMember.PROJECT, "").equals(app))
                || wholeDirectories(app).anyMatch(real(source)::startsWith)) {
            return Set.of();
        }
        return places.entrySet().stream()
                .filter(other -> !other.getKey().equals(app)
                        && other.getValue().values().stream()
                                .anyMatch(place -> place.real().equals(real(source))
                                        && place.writers().stream().anyMatch(user -> user.container() != null)))
                .map(other -> SavedApps.appName(other.getKey()))
                .collect(Collectors.toCollection(TreeSet::new));
    }

    /** Returns the other apps that mount a real path, or a part of it. */
    public Set<String> otherUsers(String app, Path real) {
        return places.entrySet().stream()
                .filter(other -> !other.getKey().equals(app)
                        && other.getValue().values().stream()
                                .anyMatch(place ->
                                        !place.uses().isEmpty() && place.real().startsWith(real)))
                .map(other -> SavedApps.appName(other.getKey()))
                .collect(Collectors.toCollection(TreeSet::new));
    }

    /** Returns whether a path that an app only reads is in the backup of another, which writes it. */
    boolean isSavedByWriter(String app, Path path) {
        // That backup leaves out the projects' directories.
        return writtenByOthers(app)
                .filter(path::startsWith)
                .anyMatch(written -> directories.keySet().stream()
                        .flatMap(this::wholeDirectories)
                        .noneMatch(directory -> path.startsWith(directory) && directory.startsWith(written)));
    }

    /** Returns all that the backups of other apps and of volume records save, and Skep's own files. */
    public List<Path> savedByOthers(String app) {
        return Stream.of(
                        writtenByOthers(app),
                        directories.keySet().stream()
                                .filter(other -> !other.equals(app))
                                .flatMap(this::wholeDirectories),
                        recorded(),
                        ownTrees().stream())
                .flatMap(each -> each)
                .toList();
    }

    /** Returns the apps that may have something to save, with the node's own last. */
    public List<String> apps() {
        Set<String> apps = new TreeSet<>(directories.keySet());
        users.forEach((app, all) -> {
            if (SavedApps.isProject(app) && all.stream().anyMatch(user -> user.container() != null)) {
                apps.add(app);
            }
        });
        places.forEach((app, all) -> {
            if (all.values().stream()
                    .anyMatch(place -> isData(place) && !isRecorded(place.real()) && !isShipped(place))) {
                apps.add(app);
            }
        });
        // What a project has left behind here belongs to its backups on the node that has it now.
        apps.removeIf(app -> app.equals(SavedApps.NODE)
                || (engine.containers().holds().move(app).isPresent()
                        && members(app).isEmpty()));
        return Stream.concat(apps.stream(), Stream.of(SavedApps.NODE)).toList();
    }

    private boolean isShipped(AppPlace place) {
        Volume volume = place.isVolume() ? engine.volumes().find(place.source()) : null;
        return volume != null && isNoData(volume);
    }

    /**
     * Returns the containers that a restore creates again. A task comes from its service, and {@code --rm} keeps
     * nothing.
     */
    public List<DataUser> members(String app) {
        return users(app).stream()
                .filter(user -> user.container() != null
                        && !user.isTask()
                        && !user.record().getHostConfig().getAutoRemove())
                .toList();
    }

    List<DataUser> users(String app) {
        return users.getOrDefault(app, List.of());
    }

    public Collection<AppPlace> places(String app) {
        return places.getOrDefault(app, Map.of()).values();
    }

    public Set<String> directories(String app) {
        return directories.getOrDefault(app, Set.of());
    }

    BackupScope scope() {
        return scope;
    }
}
