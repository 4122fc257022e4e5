package io.skep.operations.project;

import io.skep.common.volume.OldData;
import io.skep.control.data.mount.ProjectGrants;
import io.skep.engine.Engine;
import io.skep.operations.backup.PathRestorer;
import io.skep.task.data.periodic.ProjectCopies;
import io.skep.task.data.worker.PausedPass;
import io.skep.wire.ProjectActivity;
import io.skep.wire.ProjectClaim;
import io.skep.wire.ProjectNeeds;
import io.skep.wire.ProjectOrder;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectStanding;
import io.skep.wire.ProjectStanding.Phase;
import io.skep.wire.SavedPaths;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The projects' side of periodic copies on this node. See docs/internals/volumes.md#protected-projects. */
public final class LocalProjectCopies implements ProjectCopies {
    private static final Logger LOG = LoggerFactory.getLogger(LocalProjectCopies.class);
    private static final int OMISSIONS_MAX = 32;
    private static final int OMISSION_CHARS_MAX = 400;

    private final Engine engine;
    private final DockerJson json;
    private final ProjectStandings standings;
    private final ProjectKeeper keeper;

    public LocalProjectCopies(Engine engine, DockerJson json) {
        this.engine = engine;
        this.json = json;
        this.standings = new ProjectStandings(engine);
        this.keeper = new ProjectKeeper(engine, json, standings);
    }

    /** Finishes in the background what an earlier daemon has begun. */
    public void resume() {
        keeper.start();
    }

    /** Returns what an administrator would have to approve for a project. */
    static ProjectNeeds survey(Engine engine, DockerJson json, String name) throws IOException, InterruptedException {
        ProjectRecipe recipe =
                new RecipeWriter(engine, json, name, ProjectRecipe.getDefaultInstance()).describe(_ -> false);
        ProjectNeeds.Builder needs = ProjectNeeds.newBuilder().addAllGrants(RecipeGrants.toApprove(json, recipe));
        recipe.getDataList().forEach(data -> needs.addData(data.getSource()));
        recipe.getOmissionsList().stream()
                .limit(OMISSIONS_MAX)
                .forEach(omission -> needs.addOmissions(omission.getText()
                        .substring(0, Math.min(omission.getText().length(), OMISSION_CHARS_MAX))));
        return needs.build();
    }

    /** Waits until a project that has come to this node is started, and returns why its containers do not answer. */
    public static List<String> awaitArrival(Engine engine, String name) throws IOException, InterruptedException {
        ProjectStandings standings = new ProjectStandings(engine);
        ProjectRecipe recipe = standings.recipe(name);
        long end = System.nanoTime() + Readiness.ANSWER_TIMEOUT.toNanos();
        // Its files are all that this shares with the keeper, and ports have no event either.
        while (ProjectStandings.isAboutToStart(standings.read(name))) {
            if (System.nanoTime() - end > 0) {
                return List.of("it has not been started yet; see \"skep daemon logs\" on its node");
            }
            Thread.sleep(Readiness.POLL_PERIOD);
        }
        return recipe.getActivity() == ProjectActivity.PROJECT_UP ? Readiness.await(engine, name, recipe) : List.of();
    }

    @Override
    public void setClaims(List<ProjectClaim> claims) {
        keeper.setClaims(claims);
    }

    @Override
    public void settle() throws IOException, InterruptedException {
        keeper.settleAll();
    }

    private static ProjectGrants approval(ProjectOrder project) {
        return new ProjectGrants(project.getName(), project.getGrantsList());
    }

    @Override
    public ProjectRecipe describe(ProjectOrder project, String uid, boolean last)
            throws IOException, InterruptedException {
        String name = project.getName();
        if (keeper.settled(name, standing -> standing.getPhase() == Phase.FREE)) {
            new RecipeWriter(engine, json, name, standings.recipe(name)).awaitSettled();
        }
        return keeper.settled(name, standing -> {
            Optional<String> hold = engine.containers().holds().move(name);
            if (engine.containers().holds().has(name)) {
                throw new IOException("project " + name + " is being restored from a backup");
            } else if (hold.isPresent() && standing.getPhase() != Phase.HELD) {
                throw new IOException("project " + name + " " + hold.get());
            } else if (last && hold.isEmpty()) {
                throw new PausedPass.DisturbedException();
            }
            ProjectRecipe recipe =
                    standing.getUid().equals(uid) ? standings.recipe(name) : ProjectRecipe.getDefaultInstance();
            // While Skep has stopped the containers, the recipe keeps saying which of them run.
            boolean stopped = standing.getPhase() == Phase.HELD || standing.getPhase() == Phase.RESUMING;
            if (!stopped || recipe.getName().isEmpty() || !isCurrent(recipe)) {
                recipe = new RecipeWriter(engine, json, name, recipe)
                        .describe(source -> approval(project).covers(ProjectGrants.ofData(source)));
            }

            standings.write(recipe);
            standings.write(
                    name,
                    standing.toBuilder()
                            .setUid(uid)
                            .setPhase(stopped ? standing.getPhase() : Phase.FREE)
                            .build());
            return recipe;
        });
    }

    @Override
    public Path directory(String project) throws IOException {
        return standings.recipeDirectory(project);
    }

    @Override
    public boolean isCurrent(ProjectRecipe recipe) throws IOException {
        return !engine.containers().holds().has(recipe.getName())
                && new RecipeWriter(engine, json, recipe.getName(), recipe).isCurrent();
    }

    @Override
    public void exportImage(String digest, OutputStream out) throws IOException {
        if (engine.images().queries().has(digest)) {
            engine.images().spares().exportVersion(digest, out);
        }
    }

    @Override
    public List<String> accept(ProjectOrder project, ProjectRecipe recipe, Set<String> uids)
            throws IOException, InterruptedException {
        new StandbyRecipe(engine, json, recipe).requireApproved(approval(project), uids);
        createDirectories(recipe);
        return keeper.settled(project.getName(), standing -> {
            // The complete copy needs its images until the new one is committed.
            keeper.keepImages(
                    project.getName(),
                    Stream.concat(standing.getImagesList().stream(), recipe.getImagesList().stream())
                            .distinct()
                            .toList());
            return recipe.getImagesList().stream()
                    .filter(image -> !engine.images().queries().has(image.getId()))
                    .map(ProjectRecipe.Image::getDigest)
                    .toList();
        });
    }

    @Override
    public void importImage(String digest, InputStream archive) throws IOException, InterruptedException {
        engine.images().spares().restoreVersion(archive, digest);
    }

    @Override
    public String committed(ProjectRecipe recipe, List<ProjectRecipe> set) throws IOException, InterruptedException {
        return keeper.settled(recipe.getName(), standing -> {
            keeper.keepImages(recipe.getName(), recipe.getImagesList());
            return problem(recipe, set, standing);
        });
    }

    private String problem(ProjectRecipe recipe, List<ProjectRecipe> set, ProjectStanding standing)
            throws IOException, InterruptedException {
        return new StandbyRecipe(engine, json, recipe)
                .problem(
                        set,
                        standing.getPhase() == Phase.INSTALLED
                                && engine.containers()
                                        .holds()
                                        .move(recipe.getName())
                                        .isPresent());
    }

    @Override
    public void beforeInstall(ProjectOrder project, ProjectRecipe recipe, List<ProjectRecipe> set, Set<String> uids)
            throws IOException, InterruptedException {
        String name = project.getName();
        new StandbyRecipe(engine, json, recipe).requireApproved(approval(project), uids);
        var _ = keeper.settled(name, standing -> {
            String problem = problem(recipe, set, standing);
            if (!problem.isEmpty()) {
                throw new IOException(problem);
            }
            standings.write(
                    name,
                    standing.toBuilder()
                            .setPhase(Phase.INSTALLED)
                            .setStops(standing.getStops() + 1)
                            .clearResumeIds()
                            .build());
            engine.containers()
                    .holds()
                    .setMove(
                            name,
                            "is moving to this node",
                            new RecipeObjects(recipe)
                                    .containers().stream()
                                            .map(container -> container.text("Id"))
                                            .toList());
            return true;
        });
        createDirectories(recipe);
    }

    /** Creates the missing directories above a project's data, which a pass would otherwise give to root. */
    private static void createDirectories(ProjectRecipe recipe) throws IOException {
        var _ = PathRestorer.restore(PathRestorer.onThisHost(SavedPaths.newBuilder()
                .addAllEntries(recipe.getFiles().getEntriesList().stream()
                        .filter(entry -> entry.getTar().isEmpty())
                        .toList())
                .build()));
    }

    @Override
    public void install(ProjectOrder project, String uid, ProjectRecipe copied)
            throws IOException, InterruptedException {
        String name = project.getName();
        ProjectGrants approval = approval(project);
        ProjectRecipe recipe = project.hasActivity()
                ? copied.toBuilder().setActivity(project.getActivity()).build()
                : copied;
        var _ = keeper.settled(name, standing -> {
            if (standing.getPhase() != Phase.INSTALLED) {
                throw new IOException("the installation of project " + name + " was cancelled");
            }
            // Again before each step, because the data and the files may have brought links.
            RecipeGrants.requireRealPaths(json, recipe, approval);
            List<String> warnings = new ArrayList<>(
                    PathRestorer.replace(PathRestorer.onThisHost(recipe.getFiles()), OldData.replacedSuffix())
                            .warnings());
            if (!warnings.isEmpty()) {
                throw new IOException(warnings.getFirst());
            }
            RecipeGrants.requireRealPaths(json, recipe, approval);
            List<String> ids = create(recipe, new RecipeCreator(engine, json, name, false, warnings), approval);
            warnings.forEach(warning -> LOG.warn("project {}: {}", name, warning));
            standings.write(recipe);
            standings.write(
                    name,
                    standing.toBuilder()
                            .setUid(uid)
                            .clearResumeIds()
                            .addAllResumeIds(ids)
                            .build());
            return true;
        });
    }

    /** Returns the containers to start. */
    private static List<String> create(ProjectRecipe recipe, RecipeCreator creator, ProjectGrants approval)
            throws IOException, InterruptedException {
        Predicate<String> mayTag = tag -> approval.covers(RecipeGrants.ofImage(tag));
        if (recipe.getActivity() == ProjectActivity.PROJECT_DOWN) {
            creator.giveNames(recipe, mayTag);
            return List.of();
        }
        List<String> ran = creator.create(recipe, mayTag);
        if (recipe.getActivity() == ProjectActivity.PROJECT_STOPPED) {
            return List.of();
        }
        // It was started after its last pass, or all its containers have failed.
        return ran.isEmpty()
                ? new RecipeObjects(recipe)
                        .containers().stream()
                                .map(container -> container.text("Id"))
                                .toList()
                : ran;
    }
}
