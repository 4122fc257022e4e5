package io.skep.backup.app;

import io.skep.backup.restic.OwnerEncryption;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.restic.SnapshotFacts;
import io.skep.backup.restic.SnapshotPart;
import io.skep.common.container.SavedApps;
import io.skep.control.project.ImageVersions;
import io.skep.wire.BackupOrigin;
import io.skep.wire.BackupSettings;
import io.skep.wire.Cluster;
import io.skep.wire.NamedImage;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectRecipes;
import io.skep.wire.SnapshotPath;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;

/**
 * The snapshots with the recipes of apps. One is written after the data and the images that its tags name, and so
 * completes their backups. It has the recipes of a whole run, because each restic process takes about a second.
 */
public final class RecipeSnapshots {
    private static final String TAG = "project=";
    private static final String DATA = "data=";
    private static final String FILE = "recipes.age";
    /** Skep 0.6.0 wrote a snapshot for each recipe. */
    private static final String SINGLE_FILE = "recipe.age";

    private static final int BYTES_MAX = 64 << 20;

    private RecipeSnapshots() {}

    /**
     * An app's backup that waits for its recipe to be written.
     *
     * @param facts by the names of its data
     */
    public record Entry(String key, String generation, ProjectRecipe recipe, Map<String, SnapshotFacts> facts) {}

    public static String tag(String key) {
        return TAG + key;
    }

    /** Returns the tag of the snapshots that have an app's files. They count only through a recipe. */
    public static String dataTag(String key) {
        return DATA + key;
    }

    public static boolean includes(ResticSnapshot snapshot) {
        return snapshot.tag().startsWith(TAG);
    }

    public static boolean isData(ResticSnapshot snapshot) {
        return snapshot.tag().startsWith(DATA);
    }

    /** Returns the new snapshot's ID. */
    public static String write(Restic restic, Cluster cluster, List<Entry> entries)
            throws IOException, InterruptedException {
        ProjectRecipes.Builder recipes = ProjectRecipes.newBuilder();
        entries.forEach(entry -> recipes.putRecipes(entry.key(), entry.recipe()));
        ByteArrayOutputStream compressed = new ByteArrayOutputStream();
        try (OutputStream out = new GZIPOutputStream(compressed)) {
            recipes.build().writeTo(out);
        }
        return restic.backUp(
                        FILE,
                        OwnerEncryption.encrypt(
                                compressed.toByteArray(), cluster.getBackups().getSettings()),
                        cluster.getId(),
                        restic.asLatest(Stream.concat(
                                        Stream.of("recipes"),
                                        entries.stream()
                                                .flatMap(RecipeSnapshots::parts)
                                                .map(SnapshotPart::asTag))
                                .collect(Collectors.joining(","))))
                .snapshot();
    }

    private static Stream<SnapshotPart> parts(Entry entry) {
        ProjectRecipe recipe = entry.recipe();
        List<String> kept = Stream.of(
                        Stream.of(recipe.getFirstPass()),
                        recipe.getDataList().stream()
                                .map(data -> data.getVerdict().getSnapshot()),
                        recipe.getSealedList().stream()
                                .flatMap(files ->
                                        Stream.concat(Stream.of(files.getArchive()), files.getBulkList().stream()))
                                .map(SnapshotPath::getSnapshot),
                        recipe.getImagesList().stream().map(ProjectRecipe.Image::getDigest))
                .flatMap(each -> each)
                .distinct()
                .toList();
        BackupOrigin origin = BackupOrigin.newBuilder()
                .addAllImages(SavedApps.isProject(recipe.getName()) ? imageNames(recipe) : List.of())
                .addAllVersions(versions(recipe).stream()
                        .filter(_ -> SavedApps.isProject(recipe.getName()))
                        .map(image ->
                                image.getName() + "#" + image.getVersion() + "#" + ImageVersions.shortId(image.getId()))
                        .toList())
                .setArchitecture(recipe.getArchitecture())
                .build();
        SnapshotFacts whole = new SnapshotFacts(
                null, recipe.getLostCount() == 0 ? "" : "lacks data that the one before had", kept, false, origin);
        return Stream.concat(
                Stream.of(new SnapshotPart(
                        "", "/" + FILE, List.of((tag(entry.key()) + "," + whole.tags()).split(",", -1)))),
                recipe.getDataList().stream()
                        .map(data -> new SnapshotPart(
                                data.getVerdict().getSnapshot(),
                                data.getPath(),
                                List.of((ResticSnapshot.volumeTag(entry.key() + "/" + data.getName()) + ","
                                                + entry.generation() + ","
                                                + Objects.requireNonNull(
                                                                entry.facts().get(data.getName()))
                                                        .tags())
                                        .split(",", -1)))));
    }

    public static List<NamedImage> versions(ProjectRecipe recipe) {
        return recipe.getImagesList().stream()
                .flatMap(image -> image.getNamesList().stream()
                        .map(name -> NamedImage.newBuilder()
                                .setName(name)
                                .setId(image.getId())
                                .setVersion(image.getVersion())
                                .build()))
                .sorted(Comparator.comparing(NamedImage::getName))
                .toList();
    }

    private static List<String> imageNames(ProjectRecipe recipe) {
        return recipe.getImagesList().stream()
                .flatMap(image -> image.getNamesList().stream())
                .distinct()
                .sorted()
                .toList();
    }

    static String key(ResticSnapshot recipe) {
        return recipe.tag().substring(TAG.length());
    }

    /** Returns all recipes in the snapshot of one. */
    static ProjectRecipes read(Restic restic, ResticSnapshot snapshot, BackupSettings settings)
            throws IOException, InterruptedException {
        boolean single = snapshot.path().isEmpty();
        byte[] content = AppSnapshots.decrypt(
                restic.dump(snapshot.id(), single ? SINGLE_FILE : FILE, BYTES_MAX), snapshot, settings);
        return single
                ? ProjectRecipes.newBuilder()
                        .putRecipes(key(snapshot), ProjectRecipe.parseFrom(content))
                        .build()
                : ProjectRecipes.parseFrom(new GZIPInputStream(new ByteArrayInputStream(content)));
    }

    /** Finds what belongs to each recipe among some snapshots. */
    public static final class Index {
        /** By short ID, and images by their tags. */
        private final Map<String, List<ResticSnapshot>> byName = new HashMap<>();

        public Index(List<ResticSnapshot> all) {
            for (ResticSnapshot each : all) {
                byName.computeIfAbsent(
                                AppSnapshots.includes(each) ? each.tag() : each.shortId(), _ -> new ArrayList<>())
                        .add(each);
            }
        }

        private List<ResticSnapshot> named(String kept) {
            return byName.getOrDefault(kept.contains(":") ? AppSnapshots.imageTag(kept) : kept, List.of());
        }

        /** Returns whether all the data and images of a recipe are there. */
        public boolean isWhole(ResticSnapshot recipe) {
            return recipe.facts().kept().stream().noneMatch(kept -> named(kept).isEmpty());
        }

        /**
         * Returns a recipe's volumes and host paths, and the snapshots that have them. An app that was idle shares the
         * latter with its earlier recipes.
         */
        public List<ResticSnapshot> data(ResticSnapshot recipe) {
            return recipe.facts().kept().stream()
                    .filter(kept -> !kept.contains(":"))
                    .flatMap(kept -> named(kept).stream())
                    .filter(each -> each.path().isEmpty() || each.number() == recipe.number())
                    .toList();
        }
    }

    /** Adds the recipes of the data that retention keeps, and the data of all kept recipes. */
    public static void complete(Set<ResticSnapshot> kept, List<ResticSnapshot> all) {
        Index index = new Index(all);
        for (ResticSnapshot recipe : all.stream()
                .filter(each -> includes(each)
                        && (kept.contains(each)
                                || index.data(each).stream().anyMatch(data -> !isData(data) && kept.contains(data))))
                .toList()) {
            kept.add(recipe);
            kept.addAll(index.data(recipe));
        }
    }

    /** Returns whether the repository has an app's latest recipe, with its data and images. */
    public static boolean isWhole(String key, List<ResticSnapshot> all) {
        return all.reversed().stream()
                .filter(each -> each.tag().equals(tag(key)))
                .limit(1)
                .anyMatch(new Index(all)::isWhole);
    }
}
