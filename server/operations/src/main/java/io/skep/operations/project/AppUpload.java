package io.skep.operations.project;

import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import io.skep.backup.app.RecipeSnapshots;
import io.skep.backup.content.ContentCounter;
import io.skep.backup.content.DumpRun;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.restic.SnapshotFacts;
import io.skep.engine.copy.ObservedTree;
import io.skep.engine.copy.PartialTree;
import io.skep.engine.copy.TreeCapture;
import io.skep.linux.FileStatus;
import io.skep.operations.inventory.AppContents;
import io.skep.operations.inventory.FileSurvey;
import io.skep.task.data.backup.CapturedData;
import io.skep.task.data.backup.DumpCommand;
import io.skep.task.data.backup.Moments;
import io.skep.wire.ProjectBackupOrder;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.SnapshotPath;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Uploads the {@link AppContents} of one app as of one moment, and adds their places to its recipe. All are in the
 * snapshot of the first pass, under their paths on the host, except those that have changed during it.
 */
final class AppUpload {
    private static final Path HOST = Path.of("/");

    private final ProjectBackupOrder order;
    private final ProjectRecipe.Builder recipe;
    private final Restic restic;
    private final SealedArchives archives;
    private final List<DumpCommand.Done> dumps;

    private final Map<AppContents.Data, ObservedTree> data = new LinkedHashMap<>();
    private final Map<AppContents.Data, Count> counts = new HashMap<>();
    private final Map<PartialTree, ObservedTree> files = new LinkedHashMap<>();
    private final Map<PartialTree, ObservedTree> bulk = new LinkedHashMap<>();
    /** The snapshot of each tree that the first pass does not have as it was at the moment. */
    private final Map<ObservedTree, String> captured = new HashMap<>();

    private String first = "";
    private boolean firstIsComplete = true;

    private static final class Count implements PartialTree.Visitor {
        final ContentCounter content;
        long apparentBytes;

        Count(@Nullable DumpRun dump) {
            content = new ContentCounter(dump, Set.of());
        }

        @Override
        public boolean visit(String path, FileStatus status) {
            apparentBytes += status.isRegularFile() ? status.sizeBytes() / Math.max(1, status.links()) : 0;
            return content.visit(path, status);
        }
    }

    AppUpload(
            ProjectBackupOrder order,
            ProjectRecipe.Builder recipe,
            Restic restic,
            SealedArchives archives,
            List<DumpCommand.Done> dumps) {
        this.order = order;
        this.recipe = recipe;
        this.restic = restic;
        this.archives = archives;
        this.dumps = dumps;
    }

    /** Stops the writers that have the mode {@code stop}, and starts them again. */
    interface Interruption extends Moments.WriterStop {
        void end() throws IOException;
    }

    void run(AppContents wanted, Moments.Member member, Interruption interruption)
            throws IOException, InterruptedException {
        AppContents contents = observe(wanted);
        archives.retain(files.values());
        long fingerprint = fingerprint();
        boolean unchanged = fingerprint != 0 && fingerprint == order.getRecord().getFingerprint();
        first = unchanged ? order.getRecord().getFirstPass() : firstPass(member);
        boolean idle = true;
        if (!unchanged
                || order.getGroup().getSize() > 1
                || contents.data().stream().anyMatch(each -> each.mode().equals("stop"))) {
            idle = secondPass(contents, member, interruption);
        }
        boolean reusable = idle
                && firstIsComplete
                && contents.data().stream().noneMatch(each -> each.mode().equals("live"));
        recipe.setFirstPass(first).setFingerprint(reusable ? fingerprint : 0).setSealedKey(archives.keyText());
        data.forEach(this::describe);
        contents.sealed().forEach(this::describe);
    }

    /** Returns what can be read. The rest is missing, and does not keep that from being saved. */
    private AppContents observe(AppContents contents) throws IOException, InterruptedException {
        for (AppContents.Data each : contents.data()) {
            try {
                Count count = newCount(each);
                data.put(each, new ObservedTree(each.tree(), FileSurvey.skips(each.tree()), count));
                counts.put(each, count);
            } catch (IOException e) {
                miss(each.place().source(), e);
                recipe.addLost(each.place().source()).addNeeds(each.place().source());
            }
        }
        List<AppContents.Sealed> readable = new ArrayList<>();
        for (AppContents.Sealed each : contents.sealed()) {
            try {
                Map<PartialTree, ObservedTree> parts = new LinkedHashMap<>();
                for (PartialTree part : each.bulk()) {
                    parts.put(part, new ObservedTree(part, FileSurvey.skips(part), (_, _) -> true));
                }
                ObservedTree tree = new ObservedTree(each.tree(), FileSurvey.skips(each.tree()), (_, _) -> true);
                archives.provide(tree);
                files.put(each.tree(), tree);
                bulk.putAll(parts);
                readable.add(each);
            } catch (IOException e) {
                miss(each.tree().root().toString(), e);
            }
        }
        return new AppContents(List.copyOf(data.keySet()), readable, contents.members());
    }

    private void miss(String source, IOException cause) throws IOException {
        if (cause instanceof InterruptedIOException || cause instanceof NoSuchFileException) {
            throw cause;
        }
        recipe.addOmissionsBuilder()
                .setSource(source)
                .setText(source + ": " + cause.getMessage())
                .setMissing(true);
    }

    private Count newCount(AppContents.Data each) {
        return new Count(
                each.place().writers().stream().anyMatch(user -> !user.command().isEmpty())
                        ? DumpCommand.together(dumps)
                        : null);
    }

    private Stream<ObservedTree> plain() {
        return Stream.concat(data.values().stream(), bulk.values().stream());
    }

    /** Returns 0 if a file's next change may not show. */
    private long fingerprint() {
        Hasher hasher = Hashing.murmur3_128().newHasher().putUnencodedChars(archives.keyText());
        List<ObservedTree> all = Stream.concat(plain(), files.values().stream()).toList();
        all.forEach(
                tree -> hasher.putUnencodedChars(tree.tree().root().toString()).putLong(tree.fingerprint()));
        return all.stream().allMatch(ObservedTree::isSettled) ? hasher.hash().asLong() : 0;
    }

    private String tags(Collection<AppContents.Data> included) {
        String key = order.getRecord().getKey();
        // Those of the volumes are only for an owner who runs restic.
        return Stream.concat(
                        Stream.of(RecipeSnapshots.dataTag(key), order.getOrderTags()),
                        included.stream().map(each -> ResticSnapshot.volumeTag(key + "/" + each.name())))
                .collect(Collectors.joining(","));
    }

    private String firstPass(Moments.Member member) throws IOException, InterruptedException {
        String parent = order.getRecord().getFirstPass();
        Restic.Saved saved = member.upload(() -> restic.backUp(
                HOST,
                Stream.concat(
                                plain().map(ObservedTree::tree),
                                Stream.of(PartialTree.of(archives.directory(), List.of())))
                        .toList(),
                order.getClusterId(),
                tags(data.keySet()),
                Restic.TRANSFER_TIMEOUT,
                parent.isEmpty() ? "--force" : "--parent=" + parent));
        saved.unreadable()
                .ifPresent(error -> recipe.addOmissionsBuilder()
                        .setText("files that could not be read: " + error)
                        .setMissing(true));
        firstIsComplete = saved.complete();
        return saved.snapshot();
    }

    /** Returns whether the first pass has everything. */
    private boolean secondPass(AppContents contents, Moments.Member member, Interruption interruption)
            throws IOException, InterruptedException {
        List<TreeCapture.Source> sources = Stream.concat(
                        Stream.concat(
                                        data.entrySet().stream()
                                                .filter(each ->
                                                        !each.getKey().mode().equals("live"))
                                                .map(Map.Entry::getValue),
                                        bulk.values().stream())
                                .map(tree -> new TreeCapture.Source(tree, true)),
                        files.values().stream().map(tree -> new TreeCapture.Source(tree, false)))
                .toList();
        CapturedData changes = member.prepare(
                sources,
                contents.sealed().stream()
                        .filter(each -> !each.described().getContainerId().isEmpty())
                        .collect(Collectors.toMap(
                                each -> each.tree().root(),
                                each -> each.described().getContainerId())));
        try {
            var _ = member.capture(interruption, Duration.ofSeconds(order.getDowntimeLimitSeconds()));
        } finally {
            interruption.end();
        }
        Optional<CapturedData.Copy> copy = changes.finish();
        if (copy.isPresent()) {
            upload(copy.get());
        }
        return copy.isEmpty();
    }

    private void upload(CapturedData.Copy copy) throws IOException, InterruptedException {
        TreeCapture capture = copy.capture();
        List<Path> roots = new ArrayList<>();
        List<ObservedTree> trees =
                capture.sources().stream().map(TreeCapture.Source::observed).toList();
        for (TreeCapture.Source source : capture.sources()) {
            if (source.uploaded()) {
                roots.add(source.observed().tree().root());
            } else {
                Path archive = capture.copyOf(capturedArchive(source.observed()));
                Files.createDirectories(Objects.requireNonNull(archive.getParent()));
                archives.write(capture.copyOf(source), archive);
                roots.add(capturedArchive(source.observed()));
            }
        }
        List<AppContents.Data> included = data.keySet().stream()
                .filter(each -> trees.contains(data.get(each)))
                .toList();
        for (AppContents.Data each : included) {
            Count count = newCount(each);
            new PartialTree(capture.copyOf(each.tree().root()), each.tree().holes()).walk(count);
            counts.put(each, count);
        }
        String snapshot = copy.upload(
                restic,
                HOST,
                roots,
                new CapturedData.SecondPass(first, order.getClusterId(), tags(included), Restic.TRANSFER_TIMEOUT));
        trees.forEach(tree -> captured.put(tree, snapshot));
    }

    /** The first pass must have nothing of this name, which restic could take for the same file. */
    private Path capturedArchive(ObservedTree tree) {
        Path archive = archives.archiveOf(tree);
        return archive.resolveSibling("captured-" + archive.getFileName());
    }

    private void describe(AppContents.Data each, ObservedTree tree) {
        Count count = Objects.requireNonNull(counts.get(each));
        SnapshotFacts.Size size = count.content.size();
        ProjectRecipe.Data.Builder saved = recipe.addDataBuilder()
                .setName(each.name())
                .setSource(each.place().source())
                .setPath(each.tree().root().toString())
                .setBytes(tree.size().bytes())
                .setApparentBytes(count.apparentBytes)
                .addAllHoles(new TreeSet<>(each.tree().holes()));
        saved.getCountBuilder().setFiles(size.files()).setBytes(size.bytes()).putAllDumps(size.dumps());
        saved.getOriginBuilder()
                .setArchitecture(recipe.getArchitecture())
                .addAllImages(each.place().uses().stream()
                        .map(use -> use.user().record().getConfig().getImage())
                        .filter(image -> !image.isEmpty())
                        .distinct()
                        .sorted()
                        .toList());
        Map<String, Boolean> ran = new HashMap<>();
        each.place().writers().stream()
                .filter(user -> !user.command().isEmpty())
                .forEach(user -> ran.merge(user.service(), user.isRunning(), Boolean::logicalOr));
        saved.getVerdictBuilder()
                .setSnapshot(captured.getOrDefault(tree, first))
                .setOldDump(ran.containsValue(false));
    }

    private void describe(AppContents.Sealed each) {
        ObservedTree tree = Objects.requireNonNull(files.get(each.tree()));
        ProjectRecipe.Sealed.Builder saved = each.described().toBuilder()
                .setArchive(place(tree, captured.containsKey(tree) ? capturedArchive(tree) : archives.archiveOf(tree)));
        each.bulk().forEach(part -> saved.addBulk(place(Objects.requireNonNull(bulk.get(part)), part.root())));
        recipe.addSealed(saved);
    }

    private SnapshotPath place(ObservedTree tree, Path path) {
        return SnapshotPath.newBuilder()
                .setSnapshot(captured.getOrDefault(tree, first))
                .setPath(path.toString())
                .build();
    }
}
