package io.skep.backup.app;

import io.skep.backup.restic.OwnerEncryption;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.restic.SnapshotFacts;
import io.skep.wire.BackupOrigin;
import io.skep.wire.BackupSettings;
import io.skep.wire.Cluster;
import io.skep.wire.ProjectRecipe;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * The snapshots with the recipes of projects. Each is written after the data and the images that it names in its tags,
 * and so stands for one complete backup.
 */
public final class RecipeSnapshots {
    private static final String TAG = "project=";
    private static final String FILE = "recipe.age";
    private static final int BYTES_MAX = 16 << 20;

    private RecipeSnapshots() {}

    public static String tag(String key) {
        return TAG + key;
    }

    public static boolean includes(ResticSnapshot snapshot) {
        return snapshot.tag().startsWith(TAG);
    }

    /** Returns the new snapshot's ID. */
    public static String write(Restic restic, Cluster cluster, String key, ProjectRecipe recipe)
            throws IOException, InterruptedException {
        List<String> kept = Stream.concat(
                        recipe.getDataList().stream()
                                .map(data -> data.getVerdict().getSnapshot()),
                        recipe.getImagesList().stream().map(ProjectRecipe.Image::getDigest))
                .filter(id -> !id.isEmpty())
                .toList();
        BackupOrigin origin = BackupOrigin.newBuilder()
                .addAllImages(imageNames(recipe))
                .setArchitecture(recipe.getArchitecture())
                .build();
        return restic.backUp(
                        FILE,
                        OwnerEncryption.encrypt(
                                recipe.toByteArray(), cluster.getBackups().getSettings()),
                        cluster.getId(),
                        restic.asLatest(tag(key) + "," + new SnapshotFacts(null, "", kept, false, origin).tags()))
                .snapshot();
    }

    public static List<String> imageNames(ProjectRecipe recipe) {
        return recipe.getImagesList().stream()
                .flatMap(image -> image.getNamesList().stream())
                .distinct()
                .sorted()
                .toList();
    }

    public static ProjectRecipe read(Restic restic, ResticSnapshot snapshot, BackupSettings settings)
            throws IOException, InterruptedException {
        return ProjectRecipe.parseFrom(
                AppSnapshots.decrypt(restic.dump(snapshot.id(), FILE, BYTES_MAX), snapshot, settings));
    }

    /** Adds the recipes of the data that retention keeps, and the data of all kept recipes. */
    public static void complete(Set<ResticSnapshot> kept, List<ResticSnapshot> all) {
        Map<String, ResticSnapshot> byId = new HashMap<>();
        all.forEach(each -> byId.put(each.shortId(), each));
        Function<ResticSnapshot, List<ResticSnapshot>> data = recipe -> recipe.facts().kept().stream()
                .flatMap(id -> Stream.ofNullable(byId.get(id)))
                .toList();
        for (ResticSnapshot recipe : all.stream()
                .filter(each -> includes(each)
                        && (kept.contains(each) || data.apply(each).stream().anyMatch(kept::contains)))
                .toList()) {
            kept.add(recipe);
            kept.addAll(data.apply(recipe));
        }
    }

    /** Returns whether the repository has a project's latest recipe, with its data and images. */
    public static boolean isWhole(String key, List<ResticSnapshot> all) {
        return all.reversed().stream()
                .filter(each -> each.tag().equals(tag(key)))
                .limit(1)
                .anyMatch(recipe -> recipe.facts().kept().stream()
                        .allMatch(id -> all.stream()
                                .anyMatch(each -> each.hasId(id) || each.tag().equals(AppSnapshots.imageTag(id)))));
    }
}
