package io.skep.backup.app;

import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.wire.BackupSettings;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectRecipes;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;

/** A listing of a repository, and the recipes that have been read from it. Thread-safe. */
public final class RecipeReader {
    private final BackupSettings settings;
    private final List<ResticSnapshot> snapshots;
    private final Optional<String> warning;
    private final ReentrantLock lock = new ReentrantLock();
    private final Map<String, ProjectRecipes> bySnapshot = new HashMap<>();

    public RecipeReader(Restic restic, BackupSettings settings) throws IOException, InterruptedException {
        this.settings = settings;
        this.snapshots = restic.snapshots();
        this.warning = restic.listingWarning();
    }

    public List<ResticSnapshot> snapshots() {
        return snapshots;
    }

    /** See {@link Restic#listingWarning}. */
    public Optional<String> warning() {
        return warning;
    }

    public ProjectRecipe read(Restic restic, ResticSnapshot snapshot) throws IOException, InterruptedException {
        lock.lockInterruptibly();
        try {
            ProjectRecipes recipes = bySnapshot.get(snapshot.id());
            if (recipes == null) {
                recipes = RecipeSnapshots.read(restic, snapshot, settings);
                bySnapshot.put(snapshot.id(), recipes);
            }
            ProjectRecipe recipe = recipes.getRecipesMap().get(RecipeSnapshots.key(snapshot));
            if (recipe == null) {
                throw new IOException("snapshot " + snapshot.shortId() + " lacks the recipe that its tags name");
            }
            return recipe;
        } finally {
            lock.unlock();
        }
    }
}
