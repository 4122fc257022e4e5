package io.skep.builder;

import io.skep.builder.context.BuildContext;
import io.skep.builder.context.RemoteFetcher;
import io.skep.builder.copy.ContentHasher;
import io.skep.builder.copy.CopySources;
import io.skep.builder.copy.DigestCache;
import io.skep.builder.copy.FileCopier;
import io.skep.builder.copy.FileOwner;
import io.skep.builder.copy.ParentDirectories;
import io.skep.builder.copy.StageFiles;
import io.skep.builder.dockerfile.LineRange;
import io.skep.builder.plan.BaseImage;
import io.skep.builder.plan.BuildException;
import io.skep.builder.plan.BuildPlan;
import io.skep.builder.plan.BuildStep;
import io.skep.builder.plan.Planner;
import io.skep.common.Digests;
import io.skep.common.EngineException;
import io.skep.common.container.OutputStreamKind;
import io.skep.common.label.SkepLabel;
import io.skep.engine.container.ProcessOutput;
import io.skep.engine.file.ConfinedRoot;
import io.skep.engine.file.MountedRoot;
import io.skep.engine.record.Config;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.LogConfig;
import io.skep.engine.workspace.BuildWorkspace;
import io.skep.engine.workspace.BuildWorkspace.CachedLayer;
import io.skep.engine.workspace.BuildWorkspace.Tree;
import io.skep.image.NewImage;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.OciPlatform;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Executes a {@link BuildPlan}: runs each step once, after its dependencies.
 *
 * <p>A step that is in the build cache is not run again. The cache key is a digest of the parent file system, the
 * instruction with all its variables, and the contents (but not the timestamps) of the files it copies.
 */
public final class Builder {
    /**
     * Execution settings of a build.
     *
     * @param usesCache whether the stage with a given name may use the build cache
     * @param hostConfig resource limits and settings for RUN containers
     * @param externalCache build cache imported from other builders
     * @param exportsAllLayers whether layers that are not part of the image are exported too
     * @param sourceDateEpoch fixed timestamp for reproducible builds (SOURCE_DATE_EPOCH), or null
     */
    public record Settings(
            Predicate<String> usesCache,
            HostConfig hostConfig,
            @Nullable Instant sourceDateEpoch,
            ExternalCache externalCache,
            boolean exportsAllLayers) {}

    /**
     * The result of a build for one platform.
     *
     * @param config the image configuration as a JSON tree
     * @param steps cache records of the steps that created a layer, for export
     */
    public record Result(Map<String, @Nullable Object> config, Tree files, List<ExternalCache.CacheRecord> steps) {
        /** Returns the result as an image with the given manifest annotations. */
        public NewImage image(Map<String, String> annotations) {
            return new NewImage(config, files.layers(), annotations);
        }

        public OciPlatform platform() {
            return BaseImage.platform(config);
        }

        /** Merges the layers and cache records of several results, so that one exported cache covers them all. */
        public static Result merge(List<Result> all) {
            List<ContentDescriptor> layers = new ArrayList<>();
            List<String> diffIds = new ArrayList<>();
            List<ExternalCache.CacheRecord> steps = new ArrayList<>();
            for (Result each : all) {
                layers.addAll(each.files().layers());
                diffIds.addAll(each.files().diffIds());
                steps.addAll(each.steps());
            }
            return new Result(all.getFirst().config(), new Tree(layers, diffIds), steps);
        }
    }

    /** The file system after a step, and its creation time. */
    private record StepResult(Tree tree, String created) {}

    /** Part of every cache key. Increment it when a step's output changes, to invalidate cached results. */
    private static final int REVISION = 2;

    private final BuildWorkspace workspace;
    private final BaseImageLoader bases;
    private final BuildContext context;
    private final Settings settings;
    private final BuildProgress progress;
    private final InstantSource clock;
    private final StepScheduler<StepResult> threads;

    /** One lock per cache key, held during lookup and execution, so that an identical step gets a cache hit. */
    private final Map<String, ReentrantLock> locks = new ConcurrentHashMap<>();

    private final RemoteFetcher remote;
    private final Queue<ExternalCache.CacheRecord> steps = new ConcurrentLinkedQueue<>();
    private final Map<String, Path> fetched = new HashMap<>();
    private volatile Set<BuildStep> exported = Set.of();

    /** Loads the file system of a base image. */
    @FunctionalInterface
    public interface BaseImageLoader {
        Tree load(BaseImage image) throws IOException, InterruptedException;
    }

    /** Prepares a build; nothing is done before {@link #build}. */
    public Builder(
            BuildWorkspace workspace,
            BaseImageLoader bases,
            BuildContext context,
            Settings settings,
            BuildProgress progress,
            InstantSource clock) {
        this.workspace = workspace;
        this.bases = bases;
        this.context = context;
        this.remote = new RemoteFetcher(workspace, context);
        this.settings = settings;
        this.progress = progress;
        this.threads = new StepScheduler<>(this::execute, progress.allowsParallelSteps());
        Instant date = settings.sourceDateEpoch();
        this.clock = date == null ? clock : InstantSource.fixed(date);
        if (date != null) {
            workspace.clampTimestamps(date);
        }
    }

    /**
     * Runs all steps of a plan.
     *
     * @throws BuildException if a step fails
     */
    public Result build(BuildPlan plan) throws InterruptedException {
        exported = settings.exportsAllLayers() ? plan.steps() : plan.imageSteps();
        if (!plan.requiredPaths(null).isEmpty()) {
            threads.runInBackground(this::fetchContext);
        }
        Tree files = threads.runAll(() -> runInOrder(plan), plan.result()).tree();
        // Sorted, so that the result is deterministic.
        return new Result(
                imageConfig(plan, files),
                files,
                steps.stream()
                        .sorted(Comparator.comparing(ExternalCache.CacheRecord::key))
                        .toList());
    }

    /** Runs the instructions sequentially if the client shows progress as a single text stream. */
    private void runInOrder(BuildPlan plan) throws InterruptedException {
        if (progress.allowsParallelSteps()) {
            return;
        }
        int number = 0;
        for (BuildPlan.Instruction instruction : plan.instructions()) {
            progress.instructionStarted(++number, plan.instructions().size(), instruction.text());
            BuildStep files = instruction.files();
            if (files != null) {
                var _ = resultOf(files);
            }
        }
    }

    /** Prefetches the context while the steps before the first COPY run. */
    private void fetchContext() {
        try {
            var _ = context.directory();
        } catch (IOException e) {
            // The step that needs the context reports the error, with its Dockerfile lines.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private Map<String, @Nullable Object> imageConfig(BuildPlan plan, Tree files) {
        Map<String, @Nullable Object> document = new LinkedHashMap<>(plan.config());
        document.remove(SkepLabel.BUILD_STEPS.key());
        List<Object> history =
                new ArrayList<>(document.get("history") instanceof List<?> before ? List.copyOf(before) : List.of());
        // Entries before the first new layer take its timestamp; later ones take that of the latest layer so far.
        String created = plan.history().stream()
                .map(BuildPlan.HistoryEntry::step)
                .flatMap(step -> Optional.ofNullable(step).stream())
                .findFirst()
                .map(step -> createdAt(step))
                .orElseGet(() -> document.get("created") instanceof String before
                        ? before
                        : clock.instant().toString());
        for (BuildPlan.HistoryEntry happening : plan.history()) {
            BuildStep step = happening.step();
            created = step == null ? created : createdAt(step);
            Map<String, Object> entry = new LinkedHashMap<>();
            entry.put("created", created);
            entry.put("created_by", happening.createdBy());
            entry.put("comment", "buildkit.dockerfile.v0");
            if (step == null) {
                entry.put("empty_layer", true);
            }
            history.add(entry);
        }
        document.put("created", created);
        Map<String, Object> layers = new LinkedHashMap<>();
        layers.put("type", "layers");
        layers.put("diff_ids", files.diffIds());
        document.put("rootfs", layers);
        document.put("history", history);
        return document;
    }

    private String createdAt(BuildStep step) {
        StepResult done = threads.resultIfDone(step);
        return done == null ? "" : done.created();
    }

    private StepResult resultOf(BuildStep step) throws InterruptedException {
        return threads.result(step);
    }

    private StepResult execute(BuildStep step) throws InterruptedException {
        return switch (step) {
            case BuildStep.Scratch _, BuildStep.NamedContext _ -> new StepResult(Tree.EMPTY, "");
            case BuildStep.Base base -> withProgress(step, () -> new StepResult(bases.load(base.image()), ""), true);
            case BuildStep.Run run -> run(run, resultOf(run.parent()).tree());
            case BuildStep.Mkdir directory ->
                directory(directory, resultOf(directory.parent()).tree());
            case BuildStep.Copy copy -> copy(copy, resultOf(copy.parent()).tree());
        };
    }

    /** Produces the result of a step. */
    @FunctionalInterface
    private interface StepAction {
        StepResult run() throws IOException, InterruptedException;
    }

    /** Runs a step and reports its progress. A failure is attributed to the step's Dockerfile lines. */
    private StepResult withProgress(BuildStep step, StepAction work, boolean cached) throws InterruptedException {
        progress.started(step);
        String failure = "context canceled";
        try {
            StepResult result = work.run();
            failure = null;
            return result;
        } catch (BuildException e) {
            failure = e.message();
            throw e.lines().equals(LineRange.NONE) && e.exitCode() == 0
                    ? new BuildException(e.message(), step.label().lines())
                    : e;
        } catch (EngineException e) {
            failure = e.text();
            throw new BuildException(e.text(), step.label().lines());
        } catch (IOException e) {
            failure = String.valueOf(e.getMessage());
            throw new BuildException(failure, step.label().lines());
        } finally {
            if (failure != null || !cached) {
                progress.completed(step, false, failure);
            } else {
                progress.completed(step, true, null);
            }
        }
    }

    /** Returns a step's cached result, or runs the step on a cache miss. */
    private StepResult runCached(BuildStep step, Tree parent, String keyData, LayerFactory change)
            throws InterruptedException {
        String dated = settings.sourceDateEpoch() == null ? keyData : keyData + "\0date\0" + settings.sourceDateEpoch();
        String key = Digests.of((REVISION + parent.chainId() + '\0' + dated).getBytes(StandardCharsets.UTF_8));
        ReentrantLock lock = locks.computeIfAbsent(key, each -> new ReentrantLock());
        lock.lockInterruptibly();
        try {
            return lookUpOrRun(step, parent, key, change);
        } catch (IOException e) {
            throw failBeforeStart(step, String.valueOf(e.getMessage()));
        } finally {
            lock.unlock();
        }
    }

    private BuildWorkspace.LayerUse use(BuildStep step) {
        return exported.contains(step) ? BuildWorkspace.LayerUse.EXPORTED : BuildWorkspace.LayerUse.LOCAL;
    }

    private boolean usesCache(BuildStep step) {
        return settings.usesCache().test(step.label().stage());
    }

    private StepResult lookUpOrRun(BuildStep step, Tree parent, String key, LayerFactory change)
            throws IOException, InterruptedException {
        if (usesCache(step)) {
            Optional<CachedLayer> before =
                    workspace.findCached(key, parent, use(step), step.label().title());
            if (before.isPresent()) {
                CachedLayer found = before.get();
                recordForExport(step, key, found.tree(), found.created());
                return withProgress(step, () -> new StepResult(found.tree(), found.created()), true);
            }
            Optional<CachedLayer> elsewhere = settings.externalCache().find(key, parent, workspace);
            if (elsewhere.isPresent()) {
                CachedLayer found = elsewhere.get();
                workspace.addToCache(
                        key, found.tree(), found.created(), step.label().title());
                recordForExport(step, key, found.tree(), found.created());
                return withProgress(step, () -> new StepResult(found.tree(), found.created()), true);
            }
        }
        return withProgress(
                step,
                () -> {
                    Tree tree = change.create();
                    String created = clock.instant().toString();
                    workspace.addToCache(key, tree, created, step.label().title());
                    recordForExport(step, key, tree, created);
                    return new StepResult(tree, created);
                },
                false);
    }

    private void recordForExport(BuildStep step, String key, Tree tree, String created) {
        if (exported.contains(step)) {
            steps.add(ExternalCache.CacheRecord.of(key, tree, created));
        }
    }

    @FunctionalInterface
    private interface LayerFactory {
        Tree create() throws IOException, InterruptedException;
    }

    // ---- WORKDIR

    private StepResult directory(BuildStep.Mkdir step, Tree parent) throws InterruptedException {
        return runCached(
                step,
                parent,
                "folder\0" + step.path() + '\0' + step.user(),
                () -> workspace.change(parent, use(step), files -> createWorkdir(files, step)));
    }

    private static void createWorkdir(MountedRoot files, BuildStep.Mkdir step) throws IOException {
        try {
            var _ = ParentDirectories.create(
                    files.path(),
                    step.path(),
                    step.user().isEmpty() ? null : FileOwner.parse(step.user(), files.root()),
                    ParentDirectories.MODE);
        } catch (NotDirectoryException e) {
            throw new IOException("mkdir " + e.getFile() + ": not a directory", e);
        }
    }

    // ---- COPY and ADD

    private StepResult copy(BuildStep.Copy step, Tree parent) throws InterruptedException {
        BuildStep from = step.from();
        Tree other = from == null ? Tree.EMPTY : resultOf(from).tree();
        try {
            if (from == null || from instanceof BuildStep.NamedContext) {
                Path directory =
                        step.sources().isEmpty() ? workspace.directory() : directory((BuildStep.NamedContext) from);
                try (ConfinedRoot root = ConfinedRoot.of(directory)) {
                    CopySources files = new CopySources(directory, root, step.excludes());
                    DigestCache.Loader reading = () -> ContentHasher.digest(files, files.find(step), false);
                    Optional<String> version = context.version(directory);
                    return copy(
                            step,
                            parent,
                            version.isPresent()
                                    ? ContentHasher.cachedDigest(version.get(), step, false, reading)
                                    : reading.digest(),
                            copy -> copy.copy(files, files.find(step), step.unpack()));
                }
            }
            try (StageFiles stage = new StageFiles(workspace, other, step)) {
                return copy(
                        step,
                        parent,
                        stage.digest(),
                        copy -> copy.copy(stage.files(), stage.files().find(step), step.unpack()));
            }
        } catch (NoSuchFileException e) {
            throw failBeforeStart(step, "failed to compute cache key: \"" + e.getFile() + "\": not found");
        } catch (IOException | IllegalArgumentException e) {
            throw failBeforeStart(step, String.valueOf(e.getMessage()));
        }
    }

    /** Returns the directory of a named context, or of the main context for null. */
    private Path directory(BuildStep.@Nullable NamedContext from) throws IOException, InterruptedException {
        if (from == null) {
            return context.directory();
        }
        if (from.isLocal()) {
            return context.directory(from, from.address().substring(BuildStep.NamedContext.LOCAL.length()));
        }
        synchronized (fetched) {
            Path known = fetched.get(from.address());
            if (known != null) {
                return known;
            }
            Path[] directory = new Path[1];
            var _ = withProgress(
                    from,
                    () -> {
                        directory[0] = remote.fetchContext(from.address(), "Dockerfile", false);
                        return new StepResult(Tree.EMPTY, "");
                    },
                    false);
            fetched.put(from.address(), directory[0]);
            return directory[0];
        }
    }

    /** Reports a step that failed before it could start. */
    private BuildException failBeforeStart(BuildStep step, String failure) throws InterruptedException {
        progress.started(step);
        progress.completed(step, false, failure);
        return new BuildException(failure, step.label().lines());
    }

    /** Copies the files that a step names. */
    @FunctionalInterface
    private interface CopyAction {
        void copyWith(FileCopier copy) throws IOException;
    }

    private StepResult copy(BuildStep.Copy step, Tree parent, byte[] contents, CopyAction named)
            throws IOException, InterruptedException {
        boolean fromContext = step.from() == null || step.from() instanceof BuildStep.NamedContext;
        List<FetchedSource> parts = fetch(step);
        StringBuilder more = new StringBuilder();
        for (FetchedSource part : parts) {
            more.append(Digests.format(ContentHasher.digest(part.files(), part.sources(), false)))
                    .append(part.unpack());
        }
        String keyData = String.join(
                "\0",
                "copy",
                Digests.format(contents) + more,
                step.inlines().toString(),
                step.target(),
                step.owner(),
                step.mode(),
                Boolean.toString(step.unpack()),
                Boolean.toString(fromContext));
        return runCached(
                step,
                parent,
                keyData,
                () -> workspace.change(parent, use(step), target -> {
                    FileCopier copy = new FileCopier(step, target, fromContext, clock.instant());
                    named.copyWith(copy);
                    for (FetchedSource part : parts) {
                        copy.copy(part.files(), part.sources(), part.unpack());
                    }
                    copy.complete();
                }));
    }

    /** A downloaded source, which is copied like local files. */
    private record FetchedSource(CopySources files, List<CopySources.Source> sources, boolean unpack) {}

    private List<FetchedSource> fetch(BuildStep.Copy step) throws IOException, InterruptedException {
        List<FetchedSource> parts = new ArrayList<>();
        for (BuildStep.RemoteSource each : step.remoteSources()) {
            boolean isGit = each.remote().isGit();
            Path directory = isGit
                    ? remote.fetchRepository(each.remote(), each.checksum(), each.keepsGit())
                    : remote.fetchFile(each.remote(), each.checksum());
            try (ConfinedRoot root = ConfinedRoot.of(directory)) {
                CopySources files = new CopySources(directory, root, step.excludes());
                parts.add(new FetchedSource(
                        files, files.find(List.of(isGit ? "/" : each.remote().fileName())), each.unpack()));
            }
        }
        return parts;
    }

    // ---- RUN

    private StepResult run(BuildStep.Run step, Tree parent) throws InterruptedException {
        StringBuilder keyData = new StringBuilder("run");
        for (String part : step.arguments()) {
            keyData.append('\0').append(part);
        }
        keyData.append("\0\0").append(String.join("\0", withoutProxies(step.environment())));
        keyData.append("\0\0")
                .append(step.user())
                .append('\0')
                .append(step.workingDirectory())
                .append('\0')
                .append(step.network());
        keyData.append('\0').append(step.script()).append('\0').append(step.hostname());
        for (BuildStep.Secret secret : step.secrets()) {
            // As in BuildKit, a secret's presence and value are not part of the cache key.
            keyData.append("\0\0secret\0")
                    .append(secret.id())
                    .append('\0')
                    .append(secret.target())
                    .append('\0')
                    .append(secret.variable());
        }
        for (BuildStep.SshAgent agent : step.sshAgents()) {
            keyData.append("\0\0agent\0").append(agent.id()).append('\0').append(agent.target());
        }
        try (RunMounts mounts =
                new RunMounts(step, workspace, context, each -> resultOf(each).tree(), this::directory)) {
            keyData.append(mounts.prepare());
            return runCached(step, parent, keyData.toString(), () -> {
                Map<String, String> secrets = mounts.mountForRun(!usesCache(step));
                return run(
                        step,
                        parent,
                        settings.hostConfig().toBuilder()
                                .mergeFrom(mounts.hostConfig())
                                .build(),
                        secrets);
            });
        } catch (NoSuchFileException e) {
            throw new BuildException(
                    "\"" + e.getFile() + "\": not found", step.label().lines());
        } catch (IOException e) {
            throw new BuildException(
                    String.valueOf(e.getMessage()), step.label().lines());
        }
    }

    private static List<String> withoutProxies(List<String> environment) {
        return environment.stream()
                .filter(each -> !Planner.isProxy(each.substring(0, each.indexOf('='))))
                .toList();
    }

    private Tree run(BuildStep.Run step, Tree parent, HostConfig host, Map<String, String> variables)
            throws IOException, InterruptedException {
        List<String> environment = new ArrayList<>(step.environment());
        environment.removeIf(each -> variables.containsKey(each.substring(0, each.indexOf('='))));
        List<String> secrets = new ArrayList<>();
        variables.forEach((name, value) -> secrets.add(name + "=" + value));
        CreateContainer request = CreateContainer.newBuilder()
                .setConfig(Config.newBuilder()
                        .setHostname(step.hostname())
                        .setUser(step.user())
                        .setWorkingDir(step.workingDirectory())
                        .addAllEnv(environment)
                        .addAllCmd(step.arguments()))
                .setHostConfig(host.toBuilder()
                        .setNetworkMode(step.network().equals("default") ? host.getNetworkMode() : step.network())
                        .setLogConfig(LogConfig.newBuilder().setType("none")))
                .build();
        BuildWorkspace.RunResult ran = workspace.run(parent, use(step), request, secrets, new ProcessOutput.Listener() {
            @Override
            public void bytes(OutputStreamKind stream, byte[] bytes, int length) throws InterruptedException {
                progress.output(step, stream == OutputStreamKind.STDERR, bytes, length);
            }

            @Override
            public void end() {
                // The step completes when its process exits.
            }
        });
        if (ran.exitCode() != 0) {
            throw new BuildException(
                    String.join(" ", step.arguments()),
                    ran.exitCode(),
                    step.label().lines());
        }
        return ran.tree();
    }
}
