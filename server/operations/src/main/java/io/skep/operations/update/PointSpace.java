package io.skep.operations.update;

import com.google.common.collect.ConcurrentHashMultiset;
import com.google.common.collect.Multiset;
import io.skep.common.text.ByteSizes;
import io.skep.engine.Engine;
import io.skep.engine.file.HostMounts;
import io.skep.linux.DiskSpace;
import io.skep.operations.project.ProjectJournals;
import io.skep.operations.update.PointRetention.Candidate;
import io.skep.operations.update.PointRetention.Rank;
import io.skep.wire.ProjectVersions;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Keeps the restore points of a node, and the removed images that they hold, within their budget. Thread-safe. */
final class PointSpace {
    static final long BYTES_MAX = 10L << 30;
    static final int FREE_PERCENT_MIN = 20;

    private static final Logger LOG = LoggerFactory.getLogger(PointSpace.class);

    private final Engine engine;
    private final VersionStore store;
    private final ProjectJournals journals;
    private final ReentrantLock lock = new ReentrantLock();

    /** How many requests are reading the points of each project. */
    private final Multiset<String> readers = ConcurrentHashMultiset.create();

    PointSpace(Engine engine, VersionStore store, ProjectJournals journals) {
        this.engine = engine;
        this.store = store;
        this.journals = journals;
    }

    /** Keeps a project's points until the result is closed. */
    Closeable keep(String project) {
        lock.lock();
        try {
            readers.add(project);
            return () -> readers.remove(project);
        } finally {
            lock.unlock();
        }
    }

    private boolean isInUse(String project) throws IOException {
        return readers.contains(project) || journals.isUnfinished(project);
    }

    /** Returns the budget for a project's new point. That takes the place of no point that another app relies on. */
    PointCopy.Budget budgetFor(String project, Rank ownMax) {
        return (directory, onDisk, total) -> shrink(
                directory,
                onDisk,
                total,
                each -> each.rank().compareTo(each.project().equals(project) ? ownMax : Rank.EARLIER) <= 0);
    }

    /** Deletes the points that have expired, and as many others as the budget and the disks require. */
    void enforce(Instant now) throws IOException {
        lock.lock();
        try {
            for (Map.Entry<String, ProjectVersions> project : store.all().entrySet()) {
                for (Candidate each : PointRetention.expired(project.getKey(), project.getValue(), now)) {
                    drop(each, "it has expired");
                }
            }
            Set<Object> devices = new HashSet<>();
            for (Path directory : PointRetention.candidates(store.all()).stream()
                    .flatMap(each -> directories(each).stream())
                    .toList()) {
                if (Files.isDirectory(directory) && devices.add(Files.getAttribute(directory, "unix:dev"))) {
                    var _ = shrink(directory, 0, 0, _ -> true);
                }
            }
        } finally {
            lock.unlock();
        }
    }

    private List<Path> directories(Candidate point) {
        return Stream.concat(
                        Stream.of(
                                store.directory(point.project(), point.update().getNumber())),
                        point.update().getPoint().getDirectoriesList().stream().map(Path::of))
                .distinct()
                .toList();
    }

    private Optional<String> shrink(Path directory, long onDisk, long total, Predicate<Candidate> mayGo)
            throws IOException {
        lock.lock();
        try {
            Object device = Files.getAttribute(directory, "unix:dev");
            List<Candidate> spare = PointRetention.candidates(store.all()).stream()
                    .filter(mayGo)
                    .toList();
            long spareBytes = spare.stream()
                    .mapToLong(each -> each.update().getPoint().getBytes())
                    .sum();
            // It lists all images, so it is repeated only after a deletion.
            long used = bytes();
            // Nothing is deleted for a copy that would not fit in any case.
            for (Candidate each : onDisk > 0 && !fits(directory, onDisk - spareBytes) ? List.<Candidate>of() : spare) {
                if ((!fits(directory, onDisk) && isOn(each, device))
                        || (total <= BYTES_MAX && used + total > BYTES_MAX)) {
                    drop(each, "its space was needed");
                    used = bytes();
                }
            }
            if (!fits(directory, onDisk)) {
                return Optional.of("less than " + FREE_PERCENT_MIN + " % of the disk at "
                        + HostMounts.containing(directory).target() + " would stay free");
            }
            return total > 0 && used + total > BYTES_MAX
                    ? Optional.of("the restore points of this node would exceed " + ByteSizes.format(BYTES_MAX))
                    : Optional.empty();
        } finally {
            lock.unlock();
        }
    }

    private boolean isOn(Candidate point, Object device) throws IOException {
        for (Path directory : directories(point)) {
            if (Files.exists(directory)
                    && Files.getAttribute(directory, "unix:dev").equals(device)) {
                return true;
            }
        }
        return false;
    }

    private static boolean fits(Path directory, long bytes) {
        DiskSpace space = DiskSpace.of(directory);
        return !new DiskSpace(space.usedBytes() + bytes, space.availableBytes() - bytes)
                .isUsedAbove(100 - FREE_PERCENT_MIN);
    }

    private long bytes() {
        List<ProjectVersions.Point> points = PointRetention.candidates(store.all()).stream()
                .map(each -> each.update().getPoint())
                .toList();
        return points.isEmpty()
                ? 0
                : points.stream().mapToLong(ProjectVersions.Point::getBytes).sum()
                        + engine.images()
                                .held()
                                .bytes(points.stream()
                                        .flatMap(point -> point.getImageIdsList().stream())
                                        .collect(Collectors.toSet()));
    }

    private void drop(Candidate point, String reason) throws IOException {
        if (isInUse(point.project())) {
            return;
        }
        int number = point.update().getNumber();
        LOG.info("project {}: deleting restore point {}, because {}", point.project(), number, reason);
        store.change(
                point.project(),
                versions -> versions.getUpdatesBuilderList().stream()
                        .filter(update -> update.getNumber() == number)
                        .forEach(update -> update.clearPoint().setNoPoint(reason)));
        store.deleteCopies(point.project(), number);
        engine.images().held().sweep();
    }

    /** Deletes the files that no version of a project needs. */
    void deleteUnused(String project) throws IOException {
        if (!isInUse(project)) {
            store.deleteUnused(project);
        }
    }
}
