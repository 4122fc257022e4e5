package io.skep.engine.gate;

import io.skep.engine.gate.DataLocations.Location;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.MountPoint;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Refuses a database server on the data directory of another, by whichever volume, path or link each reaches it. Any
 * other program may share the directory, such as a backup tool or a client from the database's image.
 */
final class SecondServerRule implements StartRule {
    private record DataDirectory(DatabaseKind kind, MountPoint mount, Location location) {}

    private final DataLocations locations;

    SecondServerRule(DataLocations locations) {
        this.locations = locations;
    }

    @Override
    public List<StartRefusal> check(ContainerRecord container, List<ContainerRecord> others) {
        List<DataDirectory> declared = directories(container, DatabaseServer.startedBy(container.getConfig()));
        List<ContainerRecord> suspects = others.stream()
                .filter(other -> declared.isEmpty()
                        ? isTwin(container, other)
                        : !Writers.mounts(other).isEmpty())
                .toList();
        Map<String, Set<DatabaseServer>> running = DatabaseServer.runningIn(suspects);
        List<StartRefusal> refusals = new ArrayList<>();
        for (ContainerRecord other : suspects) {
            Set<DatabaseServer> servers = new HashSet<>(running.getOrDefault(other.getId(), Set.of()));
            List<DataDirectory> wanted = declared.isEmpty() ? directories(container, servers) : declared;
            servers.addAll(DatabaseServer.startedBy(other.getConfig()));
            for (DataDirectory theirs : directories(other, servers)) {
                for (DataDirectory own : wanted) {
                    if (own.kind() == theirs.kind()
                            && own.location().isSameAs(theirs.location())
                            && !Writers.mayShare(
                                    Writers.declaredLabels(container, own.mount()),
                                    Writers.declaredLabels(other, theirs.mount()))) {
                        refusals.add(Writers.secondWriter(
                                container, own.mount(), own.kind().hazard(), other));
                    }
                }
            }
        }
        return refusals;
    }

    /**
     * Returns whether a container will run what the other does, which is all that shows a server behind an unknown
     * script. A task is left to {@link TaskWriterRule}, because all replicas of a service are twins.
     */
    private static boolean isTwin(ContainerRecord container, ContainerRecord other) {
        Config one = container.getConfig();
        Config two = other.getConfig();
        return !Writers.isTask(container)
                && !Writers.mounts(other).isEmpty()
                && ContainerCommand.arguments(one)
                        .toList()
                        .equals(ContainerCommand.arguments(two).toList())
                && DatabaseServer.variable(one, "PGDATA").equals(DatabaseServer.variable(two, "PGDATA"));
    }

    /** Returns the data directories of some servers that lie in a container's writable mounts. */
    private List<DataDirectory> directories(ContainerRecord container, Collection<DatabaseServer> servers) {
        List<DataDirectory> found = new ArrayList<>();
        for (DatabaseServer server : servers) {
            if (!server.directory().isEmpty()) {
                Writers.mountOf(container, server.directory())
                        .ifPresent(mount -> found.add(new DataDirectory(
                                server.kind(), mount, locations.of(mount, Writers.below(mount, server.directory())))));
                continue;
            }
            for (MountPoint mount : Writers.mounts(container)) {
                Location root = locations.of(mount, "");
                Path data = root.exists() ? server.kind().find(root.path(), true) : null;
                if (data != null) {
                    found.add(new DataDirectory(
                            server.kind(),
                            mount,
                            locations.of(mount, root.path().relativize(data).toString())));
                }
            }
        }
        return found;
    }
}
