package io.skep.operations.backup;

import io.skep.apitypes.app.AppHistory;
import io.skep.apitypes.app.AppHistory.Entry;
import io.skep.backup.app.RecipeSnapshots;
import io.skep.backup.content.SnapshotSeries;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.run.BackupCluster;
import io.skep.backup.run.BackupRunner;
import io.skep.backup.run.RepositoryView;
import io.skep.common.Times;
import io.skep.common.text.ShellWords;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.volume.BackupRepositories;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The entries of an app's timeline for its backups, and for the copy on its standby. */
public record BackupEntries(BackupCluster cluster, ResticDirectories directories, NamedTarget app) {
    private static final Duration LISTING_MAX = Duration.ofSeconds(30);

    /**
     * Returns an app's backups in all repositories.
     *
     * @param warnings gets the repositories that could not be read
     */
    public List<Entry> list(List<String> warnings) throws InterruptedException {
        ClusterState state = cluster.localState();
        List<Entry> entries = new ArrayList<>(copy(state).stream().toList());
        List<String> names = BackupRepositories.names(state);
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            Iterator<String> name = names.iterator();
            for (Future<List<Entry>> listing : threads.invokeAll(
                    names.stream()
                            .<Callable<List<Entry>>>map(each -> () -> backups(new RepositoryView(cluster, each)))
                            .toList(),
                    LISTING_MAX.toSeconds(),
                    TimeUnit.SECONDS)) {
                String failure = "the backups in repository " + name.next() + " are not listed: ";
                switch (listing.state()) {
                    case SUCCESS -> entries.addAll(listing.resultNow());
                    case FAILED -> warnings.add(failure + listing.exceptionNow().getMessage());
                    case CANCELLED, RUNNING -> warnings.add(failure + "it did not respond in time");
                }
            }
        }
        return entries;
    }

    private Optional<Entry> copy(ClusterState state) {
        List<VolumeRecord> records = switch (app) {
            case NamedTarget.Stack(String stack) -> NamedTarget.volumes(state, stack);
            case NamedTarget.OfProject(String nodeId, String name, var _) ->
                ProtectedProjects.on(state, nodeId, name).stream().toList();
        };
        return records.stream()
                .flatMap(volume -> Stream.ofNullable(PeriodicCopies.asOf(volume))
                        .map(time -> new Entry(
                                time,
                                AppHistory.Kind.COPY,
                                "on standby " + Nodes.name(state, PeriodicCopies.standbyId(volume)),
                                List.of(),
                                "skep app failover " + ShellWords.quote(app.reference()))))
                .min(Comparator.comparing(Entry::time));
    }

    private List<Entry> backups(RepositoryView repository) throws IOException, InterruptedException {
        ClusterState view = repository.localState();
        List<ResticSnapshot> all = new BackupRunner(repository, directories).snapshots();
        Set<String> recipes = app.records(view).stream()
                .map(record -> RecipeSnapshots.tag(record.getKey()))
                .collect(Collectors.toSet());
        if (!(app instanceof NamedTarget.Stack(String stack))) {
            return all.stream()
                    .filter(each -> recipes.contains(each.tag()))
                    .map(recipe -> entry(
                            view,
                            recipe,
                            all.stream()
                                    .filter(each -> each.number() == recipe.number()
                                            && (each.equals(recipe)
                                                    || each.tag()
                                                            .startsWith(ResticSnapshot.volumeTag(
                                                                    recipe.tag().replaceFirst(".*?=", "") + "/"))))
                                    .toList(),
                            recipe.facts().versions()))
                    .toList();
        }
        // A stack returns to a backup of the cluster state, with the data that was saved just before.
        Set<String> tags = NamedTarget.volumes(view, stack).stream()
                .map(volume -> ResticSnapshot.volumeTag(volume.getName()))
                .collect(Collectors.toSet());
        Instant created = StackUpdates.services(view, stack).stream()
                .map(service -> Times.of(service.getMeta().getCreatedAt()))
                .min(Comparator.naturalOrder())
                .orElse(Instant.MAX);
        Map<String, ResticSnapshot> data = new TreeMap<>();
        List<Entry> entries = new ArrayList<>();
        for (ResticSnapshot each : all) {
            if (tags.contains(each.tag()) || recipes.contains(each.tag())) {
                data.put(each.tag(), each);
            } else if (each.tag().equals(ResticSnapshot.STATE)
                    && (!data.isEmpty() || each.time().isAfter(created))) {
                entries.add(entry(
                        view,
                        each,
                        List.copyOf(data.values()),
                        data.values().stream()
                                .flatMap(part -> part.facts().versions().stream())
                                .distinct()
                                .sorted()
                                .toList()));
            }
        }
        return entries;
    }

    private Entry entry(ClusterState view, ResticSnapshot snapshot, List<ResticSnapshot> parts, List<String> images) {
        String repository = BackupRepositories.first(view);
        return new Entry(
                snapshot.time(),
                AppHistory.Kind.BACKUP,
                RepositoryView.about(
                        view, images.isEmpty() ? "snapshot " + snapshot.shortId() : String.join(", ", images)),
                parts.stream()
                        .filter(part ->
                                SnapshotSeries.of(view, List.of(part), part).isSuspect(part))
                        .map(part -> "it is suspect: " + part.tag().replaceFirst(".*[=/]", "") + " "
                                + part.facts().suspicion())
                        .toList(),
                "skep app restore " + ShellWords.quote(app.reference()) + " --at "
                        + snapshot.time().truncatedTo(ChronoUnit.SECONDS)
                        + (repository.equals(BackupRepositories.first(cluster.localState()))
                                ? ""
                                : " --from " + repository));
    }
}
