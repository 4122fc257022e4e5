package io.skep.operations.project;

import io.skep.agent.HostDescription;
import io.skep.backup.app.AppSnapshots;
import io.skep.backup.restic.Restic;
import io.skep.common.EngineException;
import io.skep.common.container.SavedApps;
import io.skep.common.label.SkepLabel;
import io.skep.engine.Engine;
import io.skep.engine.project.LocalProject;
import io.skep.engine.record.ContainerRecord;
import io.skep.image.ImageFilter;
import io.skep.operations.backup.ImageArchiveFile;
import io.skep.operations.inventory.AppContents;
import io.skep.operations.inventory.AppSurvey;
import io.skep.operations.inventory.DataUser;
import io.skep.task.data.backup.DumpCommand;
import io.skep.task.data.backup.Moments;
import io.skep.wire.BackupGroup;
import io.skep.wire.ProjectBackupOrder;
import io.skep.wire.ProjectRecipe;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Backs up one app of this node. Its data and images go from here to the repository. Its recipe goes to the manager,
 * which encrypts it, and so completes the backup.
 */
final class ProjectSaver {
    private static final Logger LOG = LoggerFactory.getLogger(ProjectSaver.class);
    private static final int ATTEMPTS_MAX = 2;

    private final ProjectHost host;
    private final Engine engine;
    private final Moments moments;
    private final ProjectBackupOrder order;
    private final String name;
    private final Set<String> savedImages;

    ProjectSaver(ProjectHost host, Moments moments, ProjectBackupOrder order) {
        this.host = host;
        this.engine = host.engine();
        this.moments = moments;
        this.order = order;
        this.name = order.getRecord().getName();
        this.savedImages = new HashSet<>(order.getSavedImagesList());
    }

    ProjectRecipe run() throws IOException, InterruptedException {
        for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
            try (Moments.Member member =
                            moments.join(attempt == 0 ? order.getGroup() : BackupGroup.getDefaultInstance());
                    Restic restic = new Restic(order.getRepository(), host.directories())) {
                requireHere();
                Set<String> before = serviceContainers();
                try {
                    ProjectRecipe recipe = save(member, restic);
                    // An older image must never meet newer data.
                    if (serviceContainers().equals(before)) {
                        return recipe;
                    }
                } catch (IOException | EngineException e) {
                    // A container's own files go away with it.
                    if (attempt == ATTEMPTS_MAX - 1
                            || !(e instanceof NoSuchFileException
                                    || !serviceContainers().equals(before))) {
                        throw e;
                    }
                }
            }
        }
        throw new IOException("its containers were recreated during each of " + ATTEMPTS_MAX + " attempts");
    }

    private void requireHere() throws IOException {
        if (engine.containers().holds().has(name)) {
            throw new IOException("its restore has failed; repeat it, or run \"skep app restore --release " + name
                    + "\" on its node");
        }
        Optional<String> move = engine.containers().holds().move(name);
        if (move.isPresent()) {
            throw new IOException("it " + move.get());
        }
    }

    private Set<String> serviceContainers() {
        return LocalProject.named(engine.containers(), name).stream()
                .flatMap(project -> project.members().stream())
                .map(member -> member.record().getId())
                .collect(Collectors.toSet());
    }

    private ProjectRecipe save(Moments.Member member, Restic restic) throws IOException, InterruptedException {
        ProjectRecipe.Builder recipe = ProjectRecipe.newBuilder()
                .setName(name)
                .setArchitecture(HostDescription.platform().getArchitecture());
        AppContents contents = new AppSurvey(
                        engine,
                        host.inventory(order.getScope()),
                        order.getSmallFirst() ? AppSurvey.LargeData.DEFER : AppSurvey.LargeData.SAVE,
                        recipe)
                .run(host.settings());
        List<ContainerRecord> records =
                contents.members().stream().map(DataUser::record).toList();
        RecipeObjects.describe(
                engine,
                host.json(),
                records,
                contents.data().stream()
                        .map(data -> data.place().source())
                        .filter(source -> !source.startsWith("/"))
                        .toList(),
                recipe);
        contents.members().forEach(user -> addProbes(user, recipe));
        saveImages(records, restic, recipe);
        new AppUpload(
                        order,
                        recipe,
                        restic,
                        new SealedArchives(host.directories(), name),
                        dump(contents, member, recipe))
                .run(contents, member, interruption(contents));
        if (contents.data().size() > 1) {
            contents.data().stream()
                    .filter(data -> data.mode().equals("live"))
                    .findFirst()
                    .ifPresent(data -> recipe.setSeveralMoments(
                            data.place().source() + " has " + SkepLabel.BACKUP.key() + "=live"));
        }
        return recipe.build();
    }

    private void addProbes(DataUser user, ProjectRecipe.Builder recipe) {
        ProjectRecipe.Ports ports = recipe.getListeningMap().get(user.record().getId());
        if (ports != null && !Readiness.servesOthers(engine, user.record())) {
            String label =
                    order.getProbesOrDefault(user.service(), user.labels().getOrDefault(SkepLabel.PROBE.key(), ""));
            recipe.putListening(
                    user.record().getId(),
                    ports.toBuilder()
                            .putAllHttpPaths(Readiness.probes(user.record(), label))
                            .build());
        }
    }

    /** Runs the command of each service once. If one fails, the files are saved all the same. */
    private static List<DumpCommand.Done> dump(
            AppContents contents, Moments.Member member, ProjectRecipe.Builder recipe) throws InterruptedException {
        Map<String, DataUser> byService = new TreeMap<>();
        contents.data().stream()
                .flatMap(data -> data.place().writers().stream())
                .filter(user -> !user.command().isEmpty() && user.isRunning())
                .forEach(user -> byService.putIfAbsent(user.service(), user));
        List<DumpCommand.Done> done = new ArrayList<>();
        for (DataUser user : byService.values()) {
            try {
                DumpCommand.Done dump = member.dump(Objects.requireNonNull(user.container()), user.command());
                for (AppContents.Data data : contents.data()) {
                    DumpCommand.requireContent(
                            data.place().writers().contains(user) ? List.of(dump) : List.of(),
                            data.tree().root());
                }
                done.add(dump);
            } catch (IOException | EngineException e) {
                if (Thread.interrupted()) {
                    throw new InterruptedException();
                }
                recipe.addOmissionsBuilder()
                        .setText("a new dump: " + e.getMessage())
                        .setMissing(true);
            }
        }
        return done;
    }

    private AppUpload.Interruption interruption(AppContents contents) {
        List<String> writers = contents.data().stream()
                .filter(data -> data.mode().equals("stop"))
                .flatMap(data -> data.place().writers().stream())
                .filter(DataUser::isRunning)
                .map(user -> user.record().getId())
                .toList();
        ProjectInstaller stopper = host.installer(name);
        return new AppUpload.Interruption() {
            @Override
            public void run() throws IOException, InterruptedException {
                if (!writers.isEmpty()) {
                    stopper.stopForBackup(writers);
                }
            }

            // The project's status reports a container that does not start. Its backup is good all the same.
            @Override
            public void end() throws IOException {
                stopper.resume().forEach(failure -> LOG.warn("backup: project {}: {}", name, failure));
            }
        };
    }

    /**
     * The host's own backup has every tagged image, such as the base of a build, or that of a service that cron starts.
     */
    private void saveImages(List<ContainerRecord> records, Restic restic, ProjectRecipe.Builder recipe)
            throws InterruptedException {
        Map<String, ProjectRecipe.Image.Builder> images = new TreeMap<>();
        RecipeObjects.images(engine, records).forEach(image -> images.put(image.getId(), image));
        if (name.equals(SavedApps.NODE)) {
            engine.images()
                    .queries()
                    .list(ImageFilter.NONE, false, false)
                    .forEach(image -> image.getRepoTagsList().stream()
                            .filter(tag -> !tag.startsWith("<none>"))
                            .forEach(tag -> images.computeIfAbsent(
                                            image.getId(),
                                            id -> ProjectRecipe.Image.newBuilder()
                                                    .setId(id))
                                    .addNames(tag)));
        }
        for (ProjectRecipe.Image.Builder image : images.values()) {
            try {
                upload(
                        image.setDigest(engine.images().spares().versionOf(image.getId()))
                                .build(),
                        restic);
                recipe.addImages(image);
            } catch (IOException | EngineException e) {
                recipe.addOmissionsBuilder()
                        .setText("image " + image.getNames(0) + ": " + e.getMessage())
                        .setMissing(true);
            }
        }
    }

    private void upload(ProjectRecipe.Image image, Restic restic) throws IOException, InterruptedException {
        if (savedImages.contains(image.getDigest())) {
            return;
        }
        var _ = host.directories().withStaging(staging -> {
            // Not through a pipe: if this daemon were killed, restic would save the truncated archive as complete.
            Path archive = staging.resolve("image.tar");
            try (OutputStream out = ImageArchiveFile.create(archive, "the node", image.getNames(0))) {
                engine.images().spares().exportVersion(image.getDigest(), out);
            }
            return restic.backUp(
                    archive,
                    order.getClusterId(),
                    AppSnapshots.imageTag(image.getDigest()) + "," + order.getOrderTags(),
                    Restic.TRANSFER_TIMEOUT,
                    "--force");
        });
        savedImages.add(image.getDigest());
    }
}
