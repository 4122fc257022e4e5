package io.skep.operations.update;

import com.google.protobuf.Message;
import io.skep.certs.PrivateFiles;
import io.skep.common.container.ProjectMember;
import io.skep.engine.volume.NameLocks;
import io.skep.linux.AtomicFiles;
import io.skep.task.data.path.HostPathStaging;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectVersions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files about each project's versions: its {@link ProjectVersions}, and a directory for each version that is still
 * needed, with its recipe and the copies of its data. Recipes have variables, so only root reads them. Thread-safe.
 */
final class VersionStore {
    /** At the top of another disk, which keeps the copies of its own data. */
    static final String ON_DISK = ".skep-restore-points";

    private static final Logger LOG = LoggerFactory.getLogger(VersionStore.class);
    private static final String SUMMARY = "versions.pb";

    /** The recipes of a version. */
    enum Recipe {
        /** As it runs. */
        RUNNING,
        /** With the copies of its data. */
        POINT
    }

    private final Path directory;
    private final Map<String, ProjectVersions> known = new ConcurrentHashMap<>();
    private final NameLocks locks = new NameLocks();
    private volatile Runnable listener = () -> {};

    VersionStore(Path dataRoot) {
        try {
            this.directory = dataRoot.toRealPath().resolve("engine/restore-points");
            load();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void load() throws IOException {
        for (Path home : PathSwap.entries(directory, ProjectMember::isName)) {
            try {
                known.put(
                        String.valueOf(home.getFileName()),
                        ProjectVersions.parseFrom(Files.readAllBytes(home.resolve(SUMMARY))));
            } catch (IOException e) {
                LOG.warn("restore points: ignoring the damaged directory {}: {}", home, e.getMessage());
            }
        }
    }

    void setListener(Runnable changed) {
        listener = changed;
    }

    Map<String, ProjectVersions> all() {
        return Map.copyOf(known);
    }

    ProjectVersions read(String project) {
        return known.getOrDefault(
                project, ProjectVersions.newBuilder().setNumber(1).build());
    }

    /** A change that cannot be written, as on a full disk, holds until the daemon ends. */
    void change(String project, Consumer<ProjectVersions.Builder> change) {
        try (var _ = locks.lock(project)) {
            ProjectVersions before = read(project);
            ProjectVersions.Builder next = before.toBuilder();
            change.accept(next);
            if (!next.build().equals(before)) {
                known.put(project, next.build());
                listener.run();
                write(home(project).resolve(SUMMARY), next.build());
            }
        } catch (IOException e) {
            LOG.warn("project {}: failed to record its versions: {}", project, e.getMessage());
        }
    }

    private Path home(String project) {
        // A name may be "..".
        return directory.resolve(project.replaceFirst("^\\.+$", "_$0"));
    }

    Path directory(String project, int number) {
        return home(project).resolve(Integer.toString(number));
    }

    /** Creates the directory for a version's copies on another disk. */
    Path directoryOn(Path disk, String project, int number) throws IOException {
        Path top = disk.resolve(ON_DISK);
        HostPathStaging.createPrivate(top);
        change(project, versions -> {
            if (!versions.getDisksList().contains(disk.toString())) {
                versions.addDisks(disk.toString());
            }
        });
        return Files.createDirectories(homeOn(disk, project).resolve(Integer.toString(number)));
    }

    private Path homeOn(Path disk, String project) {
        return disk.resolve(ON_DISK).resolve(home(project).getFileName());
    }

    private Path file(String project, int number, Recipe kind) {
        return directory(project, number).resolve(kind.name().toLowerCase(Locale.ROOT) + ".pb");
    }

    Optional<ProjectRecipe> recipe(String project, int number, Recipe kind) throws IOException {
        Path file = file(project, number, kind);
        return Files.exists(file) ? Optional.of(ProjectRecipe.parseFrom(Files.readAllBytes(file))) : Optional.empty();
    }

    void write(String project, int number, Recipe kind, ProjectRecipe recipe) throws IOException {
        write(file(project, number, kind), recipe);
    }

    private void write(Path file, Message content) throws IOException {
        PrivateFiles.createDirectory(directory);
        Files.createDirectories(Objects.requireNonNull(file.getParent()));
        AtomicFiles.write(file, content.toByteArray());
    }

    /** Deletes the copies of a version, which has no restore point. */
    void deleteCopies(String project, int number) throws IOException {
        for (Path home : homes(project)) {
            for (Path entry : PathSwap.entries(home.resolve(Integer.toString(number)), name -> !name.endsWith(".pb"))) {
                AtomicFiles.deleteTree(entry);
            }
        }
    }

    /** Deletes the directories of the versions that neither run nor have a restore point. */
    void deleteUnused(String project) throws IOException {
        ProjectVersions versions = read(project);
        Set<String> needed = Stream.concat(
                        Stream.of(versions.getNumber()),
                        versions.getUpdatesList().stream()
                                .filter(ProjectVersions.Update::hasPoint)
                                .map(ProjectVersions.Update::getNumber))
                .map(String::valueOf)
                .collect(Collectors.toSet());
        for (Path home : homes(project)) {
            for (Path unused : PathSwap.entries(home, name -> name.matches("[0-9]+") && !needed.contains(name))) {
                AtomicFiles.deleteTree(unused);
            }
        }
    }

    private List<Path> homes(String project) throws IOException {
        List<Path> homes = new ArrayList<>();
        for (String disk : read(project).getDisksList()) {
            if (HostPathStaging.existsPrivately(Path.of(disk, ON_DISK))
                    && HostPathStaging.existsPrivately(homeOn(Path.of(disk), project))) {
                homes.add(homeOn(Path.of(disk), project));
            }
        }
        homes.add(home(project));
        return homes;
    }

    /** Deletes all about a project. */
    void delete(String project) throws IOException {
        try (var _ = locks.lock(project)) {
            for (Path home : homes(project)) {
                AtomicFiles.deleteTree(home);
            }
            known.remove(project);
            listener.run();
        }
    }
}
