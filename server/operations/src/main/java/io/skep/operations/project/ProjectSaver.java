package io.skep.operations.project;

import io.skep.agent.HostDescription;
import io.skep.backup.app.AppSnapshots;
import io.skep.backup.content.SnapshotSeries;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.common.label.SkepLabel;
import io.skep.engine.Engine;
import io.skep.engine.project.LocalProject;
import io.skep.image.SpareImages;
import io.skep.operations.backup.ImageArchiveFile;
import io.skep.task.data.backup.DumpCommand;
import io.skep.task.data.backup.EngineVolumeJobs;
import io.skep.wire.BackupGroup;
import io.skep.wire.BackupVerdict;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectBackupOrder;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Backs up a project of this node. Its data and images go from here to the repository. Its recipe goes to the manager,
 * which encrypts it, and so completes the backup.
 */
final class ProjectSaver {
    private static final Logger LOG = LoggerFactory.getLogger(ProjectSaver.class);
    private static final int ATTEMPTS_MAX = 2;

    private final Engine engine;
    private final DockerJson json;
    private final EngineVolumeJobs jobs;
    private final ResticDirectories directories;
    private final ProjectJournals journals;
    private final ProjectBackupOrder order;
    private final String name;

    ProjectSaver(
            Engine engine,
            DockerJson json,
            EngineVolumeJobs jobs,
            ResticDirectories directories,
            ProjectJournals journals,
            ProjectBackupOrder order) {
        this.engine = engine;
        this.json = json;
        this.jobs = jobs;
        this.directories = directories;
        this.journals = journals;
        this.order = order;
        this.name = order.getRecord().getName();
    }

    ProjectRecipe run() throws IOException, InterruptedException {
        if (engine.containers().holds().has(name)) {
            throw new IOException("its restore has failed; repeat it, or run \"skep app restore --release " + name
                    + "\" on its node");
        }
        Optional<String> move = engine.containers().holds().move(name);
        if (move.isPresent()) {
            throw new IOException("it " + move.get());
        }
        for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
            LocalProject project = find();
            ProjectRecipe recipe = save(project);
            // An older image must never meet newer data.
            if (ids(find()).equals(ids(project))) {
                return recipe;
            }
        }
        throw new IOException("its containers were recreated during each of " + ATTEMPTS_MAX + " attempts");
    }

    private LocalProject find() throws IOException {
        return LocalProject.named(engine.containers(), name)
                .orElseThrow(() -> new IOException("its containers have been removed"));
    }

    private static List<String> ids(LocalProject project) {
        return project.members().stream().map(member -> member.record().getId()).toList();
    }

    private ProjectRecipe save(LocalProject project) throws IOException, InterruptedException {
        ProjectRecipe.Builder recipe = ProjectRecipe.newBuilder()
                .setName(name)
                .setArchitecture(HostDescription.platform().getArchitecture());
        RecipeObjects.describe(engine, json, project, recipe);
        List<ProjectSurvey.Data> data = new ProjectSurvey(
                        engine,
                        project,
                        new ProjectSurvey.Purpose(
                                false,
                                order.getRepository().getLocation(),
                                order.getRecord().getDataList().stream()
                                        .map(ProjectBackup.Data::getSource)
                                        .toList()),
                        recipe)
                .run();
        saveImages(project, recipe);

        Map<String, DumpCommand.Done> dumped = new HashMap<>();
        for (ProjectSurvey.Use use :
                data.stream().flatMap(each -> dumps(each).stream()).toList()) {
            String service = use.member().place().service();
            if (!dumped.containsKey(service)
                    && use.member().container().record().getState().getPid() != 0) {
                dumped.put(service, DumpCommand.run(engine.execs(), use.member().container(), use.command()));
            }
        }

        Map<Boolean, List<ProjectSurvey.Data>> byLive = data.stream()
                .collect(Collectors.partitioningBy(each -> each.mode().equals("live")));
        Map<String, BackupVerdict> verdicts =
                new HashMap<>(saveTogether(byLive.getOrDefault(false, List.of()), dumped));
        for (ProjectSurvey.Data each : byLive.getOrDefault(true, List.of())) {
            verdicts.putAll(saveTogether(List.of(each), dumped));
        }
        data.forEach(each -> recipe.addDataBuilder()
                .setName(each.name())
                .setSource(each.source())
                .setVerdict(Objects.requireNonNull(verdicts.get(each.name()))));
        return recipe.setSeveralMoments(whyApart(data, verdicts.values())).build();
    }

    private static String whyApart(List<ProjectSurvey.Data> data, Collection<BackupVerdict> verdicts) {
        Set<String> moments = verdicts.stream().map(BackupVerdict::getMoment).collect(Collectors.toSet());
        if (data.size() < 2 || (moments.size() == 1 && !moments.contains(""))) {
            return "";
        }
        return data.stream()
                .filter(each -> each.mode().equals("live"))
                .map(each -> each.source() + " has "
                        + (dumps(each).isEmpty() ? SkepLabel.BACKUP.key() + "=" + each.mode() : "a dump command"))
                .findFirst()
                .orElse("a common pause would have been too long");
    }

    private void saveImages(LocalProject project, ProjectRecipe.Builder recipe)
            throws IOException, InterruptedException {

        SpareImages store = engine.images().spares();
        try (Restic restic = new Restic(order.getRepository(), directories)) {
            List<ResticSnapshot> existing = restic.snapshots();
            for (ProjectRecipe.Image.Builder image : RecipeObjects.images(project)) {
                String place = store.locate(image.getId());
                if (place.contains("@")) {
                    recipe.addImages(image.setPullReference(place));
                    continue;
                }
                recipe.addImages(image.setDigest(place));
                if (SnapshotSeries.select(existing, order.getClusterId(), AppSnapshots.imageTag(place))
                        .isEmpty()) {
                    var _ = directories.withStaging(staging -> restic.backUp(
                            export(image.build(), staging),
                            order.getClusterId(),
                            Restic.asLatest(AppSnapshots.imageTag(place), existing),
                            Restic.TRANSFER_TIMEOUT,
                            "--force"));
                }
            }
        }
    }

    /** Not through a pipe: if this daemon were killed, restic would save the truncated archive as complete. */
    private Path export(ProjectRecipe.Image image, Path staging) throws IOException {
        Path archive = staging.resolve("image.tar");
        try (OutputStream out = ImageArchiveFile.create(archive, "the node", image.getNames(0))) {
            engine.images().spares().exportVersion(image.getDigest(), out);
        }
        return archive;
    }

    private Map<String, BackupVerdict> saveTogether(
            List<ProjectSurvey.Data> group, Map<String, DumpCommand.Done> dumped)
            throws IOException, InterruptedException {
        BackupGroup.Builder moment = BackupGroup.newBuilder();
        if (group.size() > 1) {
            moment.setId(UUID.randomUUID().toString()).setSize(group.size());
        }
        Map<String, Future<BackupVerdict>> running = new LinkedHashMap<>();
        Map<String, BackupVerdict> verdicts = new HashMap<>();
        List<String> writers = group.stream()
                .filter(data -> data.mode().equals("stop"))
                .flatMap(data -> data.uses().stream())
                .filter(use -> use.mount().getWritable())
                .map(use -> use.member().record().getId())
                .toList();
        ProjectInstaller stopper = new ProjectInstaller(engine, json, journals, name);
        try (ExecutorService threads = Executors.newThreadPerTaskExecutor(
                Thread.ofPlatform().daemon().name("project-data").factory())) {
            group.forEach(data -> running.put(
                    data.name(),
                    threads.submit(() -> save(data, moment.build(), dumped, () -> stopper.stopForBackup(writers)))));
            try {
                for (Map.Entry<String, Future<BackupVerdict>> each : running.entrySet()) {
                    verdicts.put(each.getKey(), each.getValue().get());
                }
            } catch (ExecutionException e) {
                throw new IOException(
                        Objects.requireNonNullElse(e.getCause(), e).getMessage(), e);
            } finally {
                threads.shutdownNow();
            }
        } finally {
            // The project's status reports a container that does not start. Its backup is good all the same.
            stopper.resume().forEach(failure -> LOG.warn("backup: project {}: {}", name, failure));
        }
        return verdicts;
    }

    private BackupVerdict save(
            ProjectSurvey.Data data,
            BackupGroup group,
            Map<String, DumpCommand.Done> dumped,
            EngineVolumeJobs.WriterStop stop)
            throws IOException, InterruptedException {
        ProjectBackup record = order.getRecord();
        VolumeOperation.Builder operation = VolumeOperation.newBuilder();
        operation
                .addVolumesBuilder()
                .setName(data.source())
                .setHostPath(data.source().startsWith("/") ? data.source() : "")
                .setUid(record.getKey())
                .setGeneration(record.getGeneration());
        VolumeJob.Builder job = operation
                .getJobBuilder()
                .setRepository(order.getRepository())
                .setClusterId(order.getClusterId())
                .setDowntimeLimitSeconds(order.getDowntimeLimitSeconds())
                .getJobBuilder()
                .setMode(VolumeJob.Mode.valueOf(data.mode().toUpperCase(Locale.ROOT)))
                .setGroup(group);
        dumps(data).forEach(use -> job.addDumpsBuilder().setCommand(use.command()));
        record.getDataList().stream()
                .filter(saved -> saved.getName().equals(data.name()))
                .forEach(saved -> job.setReview(saved.getReview()));
        job.getOriginBuilder()
                .setArchitecture(HostDescription.platform().getArchitecture())
                .addAllImages(data.uses().stream()
                        .map(use -> use.member().record().getConfig().getImage())
                        .distinct()
                        .sorted()
                        .toList());

        List<DumpCommand.Done> done = dumps(data).stream()
                .flatMap(
                        use -> Stream.ofNullable(dumped.get(use.member().place().service())))
                .sorted(Comparator.comparing(dump -> dump.run().start()))
                .toList();
        return jobs.save(data.tree(), record.getKey() + "/" + data.name(), operation.build(), done, stop);
    }

    /** Returns one container of each service that has a dump command, a running one if there is one. */
    private static Collection<ProjectSurvey.Use> dumps(ProjectSurvey.Data data) {
        Map<String, ProjectSurvey.Use> byService = new TreeMap<>();
        data.uses().stream()
                .filter(use -> !use.command().isEmpty())
                .sorted(Comparator.comparing(use -> !use.isRunning()))
                .forEach(use -> byService.putIfAbsent(use.member().place().service(), use));
        return byService.values();
    }
}
