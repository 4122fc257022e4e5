package io.skep.build;

import io.skep.build.dockerfile.Lines;
import io.skep.common.Digests;
import io.skep.common.EngineException;
import io.skep.common.OutputStreamKind;
import io.skep.engine.Output;
import io.skep.engine.Workbench;
import io.skep.engine.Workbench.Remembered;
import io.skep.engine.Workbench.Tree;
import io.skep.engine.file.MountedRoot;
import io.skep.engine.file.Root;
import io.skep.engine.record.Config;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.LogConfig;
import io.skep.image.NewImage;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.Platform;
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
 * Executes a {@link Plan}: runs each step once, after its dependencies.
 *
 * <p>A step that is in the build cache is not run again. The cache key is a digest of the parent file system, the
 * instruction with all its variables, and the contents (but not the timestamps) of the files it copies.
 */
public final class Builder {
    /**
     * Execution settings of a build.
     *
     * @param usesCache whether the stage with a given name may use the build cache
     * @param host resource limits and settings for RUN containers
     * @param others build cache imported from other builders
     * @param shipsAll whether layers that are not part of the image are exported too
     * @param date fixed timestamp for reproducible builds (SOURCE_DATE_EPOCH), or null
     */
    public record Settings(
            Predicate<String> usesCache,
            HostConfig host,
            @Nullable Instant date,
            SharedSteps others,
            boolean shipsAll) {}

    /**
     * The result of a build for one platform.
     *
     * @param document the image configuration as a JSON tree
     * @param steps cache records of the steps that created a layer, for export
     */
    public record Built(Map<String, @Nullable Object> document, Tree files, List<SharedSteps.Made> steps) {
        /** Returns it as an image whose manifest has these annotations. */
        public NewImage image(Map<String, String> annotations) {
            return new NewImage(document, files.layers(), annotations);
        }

        public Platform platform() {
            return BaseImage.platform(document);
        }

        /** Returns one with the steps of all, for a cache that serves all of them. */
        public static Built together(List<Built> all) {
            List<ContentDescriptor> layers = new ArrayList<>();
            List<String> diffIds = new ArrayList<>();
            List<SharedSteps.Made> steps = new ArrayList<>();
            for (Built each : all) {
                layers.addAll(each.files().layers());
                diffIds.addAll(each.files().diffIds());
                steps.addAll(each.steps());
            }
            return new Built(all.getFirst().document(), new Tree(layers, diffIds), steps);
        }
    }

    /** The file system after a step, and its creation time. */
    private record Made(Tree tree, String created) {}

    /** Grows when the same step makes other files than it did, so that no cache keeps the old ones alive. */
    private static final int REVISION = 2;

    private final Workbench bench;
    private final BaseTrees bases;
    private final Context context;
    private final Settings settings;
    private final Progress progress;
    private final InstantSource clock;
    private final StepThreads<Made> threads;

    /** Held while a step is looked for and made, so that another one like it finds it. */
    private final Map<String, ReentrantLock> locks = new ConcurrentHashMap<>();

    private final RemoteFiles remote;
    private final Queue<SharedSteps.Made> steps = new ConcurrentLinkedQueue<>();
    private final Map<String, Path> fetched = new HashMap<>();
    private volatile Set<Step> shipped = Set.of();

    /** Loads the file system of a base image. */
    @FunctionalInterface
    public interface BaseTrees {
        Tree of(BaseImage image) throws IOException, InterruptedException;
    }

    /** Prepares a build; nothing is done before {@link #build}. */
    public Builder(
            Workbench bench,
            BaseTrees bases,
            Context context,
            Settings settings,
            Progress progress,
            InstantSource clock) {
        this.bench = bench;
        this.bases = bases;
        this.context = context;
        this.remote = new RemoteFiles(bench, context);
        this.settings = settings;
        this.progress = progress;
        this.threads = new StepThreads<>(this::work, progress.isSideBySide());
        Instant date = settings.date();
        this.clock = date == null ? clock : InstantSource.fixed(date);
        if (date != null) {
            bench.limitTimes(date);
        }
    }

    /**
     * Does all steps.
     *
     * @throws BuildException when one fails
     */
    public Built build(Plan plan) throws InterruptedException {
        shipped = settings.shipsAll() ? plan.steps() : plan.ownSteps();
        if (!plan.paths(null).isEmpty()) {
            threads.beside(this::fetchContext);
        }
        Tree files = threads.finish(() -> runInOrder(plan), plan.result()).tree();
        // In an order that is the same each time.
        return new Built(
                document(plan, files),
                files,
                steps.stream()
                        .sorted(Comparator.comparing(SharedSteps.Made::key))
                        .toList());
    }

    /** Runs one instruction after the other, if the client shows the build as one text. */
    private void runInOrder(Plan plan) throws InterruptedException {
        if (progress.isSideBySide()) {
            return;
        }
        int number = 0;
        for (Plan.Instruction instruction : plan.instructions()) {
            progress.instruction(++number, plan.instructions().size(), instruction.text());
            Step files = instruction.files();
            if (files != null) {
                var _ = make(files);
            }
        }
    }

    /** The context travels while the steps before the first COPY are done. */
    private void fetchContext() {
        try {
            var _ = context.folder();
        } catch (IOException e) {
            // The step that needs it says so, with its lines.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private Map<String, @Nullable Object> document(Plan plan, Tree files) {
        Map<String, @Nullable Object> document = new LinkedHashMap<>(plan.document());
        document.remove(SharedSteps.FIELD);
        List<Object> history =
                new ArrayList<>(document.get("history") instanceof List<?> before ? List.copyOf(before) : List.of());
        // Entries before the first new layer have its time, all others that of the last one.
        String created = plan.history().stream()
                .map(Plan.Happening::step)
                .flatMap(step -> Optional.ofNullable(step).stream())
                .findFirst()
                .map(step -> time(step))
                .orElseGet(() -> document.get("created") instanceof String before
                        ? before
                        : clock.instant().toString());
        for (Plan.Happening happening : plan.history()) {
            Step step = happening.step();
            created = step == null ? created : time(step);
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

    private String time(Step step) {
        Made done = threads.made(step);
        return done == null ? "" : done.created();
    }

    private Made make(Step step) throws InterruptedException {
        return threads.result(step);
    }

    private Made work(Step step) throws InterruptedException {
        return switch (step) {
            case Step.Scratch _, Step.Files _ -> new Made(Tree.EMPTY, "");
            case Step.Base base -> told(step, () -> new Made(bases.of(base.image()), ""), true);
            case Step.Run run -> run(run, make(run.on()).tree());
            case Step.Folder folder -> folder(folder, make(folder.on()).tree());
            case Step.Copy copy -> copy(copy, make(copy.on()).tree());
        };
    }

    /** Produces the result of a step. */
    @FunctionalInterface
    private interface Work {
        Made make() throws IOException, InterruptedException;
    }

    /** Runs a step and reports its progress. A failure is attributed to the step's Dockerfile lines. */
    private Made told(Step step, Work work, boolean cached) throws InterruptedException {
        progress.started(step);
        String failure = "context canceled";
        try {
            Made result = work.make();
            failure = null;
            return result;
        } catch (BuildException e) {
            failure = e.text();
            throw e.lines().equals(Lines.NONE) && e.exitCode() == 0
                    ? new BuildException(e.text(), step.label().lines())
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

    /** Takes what an earlier build made of the same, or makes it. */
    private Made once(Step step, Tree on, String what, Change change) throws InterruptedException {
        String dated = settings.date() == null ? what : what + "\0date\0" + settings.date();
        String key = Digests.of((REVISION + on.chainId() + '\0' + dated).getBytes(StandardCharsets.UTF_8));
        ReentrantLock lock = locks.computeIfAbsent(key, each -> new ReentrantLock());
        lock.lockInterruptibly();
        try {
            return recalled(step, on, key, change);
        } catch (IOException e) {
            throw before(step, String.valueOf(e.getMessage()));
        } finally {
            lock.unlock();
        }
    }

    private Workbench.Use use(Step step) {
        return shipped.contains(step) ? Workbench.Use.SHIPPED : Workbench.Use.LOCAL;
    }

    private boolean usesCache(Step step) {
        return settings.usesCache().test(step.label().stage());
    }

    private Made recalled(Step step, Tree on, String key, Change change) throws IOException, InterruptedException {
        if (usesCache(step)) {
            Optional<Remembered> before =
                    bench.recall(key, on, use(step), step.label().title());
            if (before.isPresent()) {
                Remembered found = before.get();
                share(step, key, found.tree(), found.created());
                return told(step, () -> new Made(found.tree(), found.created()), true);
            }
            Optional<Remembered> elsewhere = settings.others().find(key, on, bench);
            if (elsewhere.isPresent()) {
                Remembered found = elsewhere.get();
                bench.remember(key, found.tree(), found.created(), step.label().title());
                share(step, key, found.tree(), found.created());
                return told(step, () -> new Made(found.tree(), found.created()), true);
            }
        }
        return told(
                step,
                () -> {
                    Tree tree = change.make();
                    String created = clock.instant().toString();
                    bench.remember(key, tree, created, step.label().title());
                    share(step, key, tree, created);
                    return new Made(tree, created);
                },
                false);
    }

    private void share(Step step, String key, Tree tree, String created) {
        if (shipped.contains(step)) {
            steps.add(SharedSteps.Made.of(key, tree, created));
        }
    }

    @FunctionalInterface
    private interface Change {
        Tree make() throws IOException, InterruptedException;
    }

    // ---- WORKDIR

    private Made folder(Step.Folder step, Tree on) throws InterruptedException {
        return once(
                step,
                on,
                "folder\0" + step.path() + '\0' + step.user(),
                () -> bench.change(on, use(step), files -> makeFolder(files, step)));
    }

    private static void makeFolder(MountedRoot files, Step.Folder step) throws IOException {
        try {
            var _ = Folders.make(
                    files.path(),
                    step.path(),
                    step.user().isEmpty() ? null : Owner.parse(step.user(), files.root()),
                    Folders.MODE);
        } catch (NotDirectoryException e) {
            throw new IOException("mkdir " + e.getFile() + ": not a directory", e);
        }
    }

    // ---- COPY and ADD

    private Made copy(Step.Copy step, Tree on) throws InterruptedException {
        Step from = step.from();
        Tree other = from == null ? Tree.EMPTY : make(from).tree();
        try {
            if (from == null || from instanceof Step.Files) {
                Path folder = step.sources().isEmpty() ? bench.folder() : folder((Step.Files) from);
                try (Root root = Root.of(folder)) {
                    Sources files = new Sources(folder, root, step.excludes());
                    KnownDigests.Reading reading = () -> TreeDigest.of(files, files.find(step), false);
                    Optional<String> version = context.version(folder);
                    return copy(
                            step,
                            on,
                            version.isPresent()
                                    ? TreeDigest.ofVersion(version.get(), step, false, reading)
                                    : reading.digest(),
                            copy -> copy.copy(files, files.find(step), step.unpack()));
                }
            }
            try (StageFiles stage = new StageFiles(bench, other, step)) {
                return copy(
                        step,
                        on,
                        stage.digest(),
                        copy -> copy.copy(stage.files(), stage.files().find(step), step.unpack()));
            }
        } catch (NoSuchFileException e) {
            throw before(step, "failed to compute cache key: \"" + e.getFile() + "\": not found");
        } catch (IOException | IllegalArgumentException e) {
            throw before(step, String.valueOf(e.getMessage()));
        }
    }

    /** Returns the files that are no layer. */
    private Path folder(Step.@Nullable Files from) throws IOException, InterruptedException {
        if (from == null) {
            return context.folder();
        }
        if (from.isLocal()) {
            return context.folder(from, from.address().substring(Step.Files.LOCAL.length()));
        }
        synchronized (fetched) {
            Path known = fetched.get(from.address());
            if (known != null) {
                return known;
            }
            Path[] folder = new Path[1];
            var _ = told(
                    from,
                    () -> {
                        folder[0] = remote.context(from.address(), "Dockerfile", false);
                        return new Made(Tree.EMPTY, "");
                    },
                    false);
            fetched.put(from.address(), folder[0]);
            return folder[0];
        }
    }

    /** Reports a step that failed before it could start. */
    private BuildException before(Step step, String failure) throws InterruptedException {
        progress.started(step);
        progress.completed(step, false, failure);
        return new BuildException(failure, step.label().lines());
    }

    /** Copies the files that a step names. */
    @FunctionalInterface
    private interface Copying {
        void with(TreeCopy copy) throws IOException;
    }

    private Made copy(Step.Copy step, Tree on, byte[] contents, Copying named)
            throws IOException, InterruptedException {
        boolean fromContext = step.from() == null || step.from() instanceof Step.Files;
        List<Part> parts = fetch(step);
        StringBuilder more = new StringBuilder();
        for (Part part : parts) {
            more.append(Digests.name(TreeDigest.of(part.files(), part.sources(), false)))
                    .append(part.unpack());
        }
        String what = String.join(
                "\0",
                "copy",
                Digests.name(contents) + more,
                step.inlines().toString(),
                step.target(),
                step.owner(),
                step.mode(),
                Boolean.toString(step.unpack()),
                Boolean.toString(fromContext));
        return once(
                step,
                on,
                what,
                () -> bench.change(on, use(step), target -> {
                    TreeCopy copy = new TreeCopy(step, target, fromContext, clock.instant());
                    named.with(copy);
                    for (Part part : parts) {
                        copy.copy(part.files(), part.sources(), part.unpack());
                    }
                    copy.end();
                }));
    }

    /** A downloaded source, which is copied like local files. */
    private record Part(Sources files, List<Sources.Source> sources, boolean unpack) {}

    private List<Part> fetch(Step.Copy step) throws IOException, InterruptedException {
        List<Part> parts = new ArrayList<>();
        for (Step.Fetched each : step.fetched()) {
            boolean isGit = each.remote().isGit();
            Path folder = isGit
                    ? remote.repository(each.remote(), each.checksum(), each.keepsGit())
                    : remote.file(each.remote(), each.checksum());
            try (Root root = Root.of(folder)) {
                Sources files = new Sources(folder, root, step.excludes());
                parts.add(new Part(
                        files, files.find(List.of(isGit ? "/" : each.remote().fileName())), each.unpack()));
            }
        }
        return parts;
    }

    // ---- RUN

    private Made run(Step.Run step, Tree on) throws InterruptedException {
        StringBuilder what = new StringBuilder("run");
        for (String part : step.arguments()) {
            what.append('\0').append(part);
        }
        what.append("\0\0").append(String.join("\0", withoutProxies(step.environment())));
        what.append("\0\0")
                .append(step.user())
                .append('\0')
                .append(step.folder())
                .append('\0')
                .append(step.network());
        what.append('\0').append(step.script()).append('\0').append(step.hostname());
        for (Step.Secret secret : step.secrets()) {
            // Whether it is there and what it is makes no other step of it, as with BuildKit.
            what.append("\0\0secret\0")
                    .append(secret.id())
                    .append('\0')
                    .append(secret.target())
                    .append('\0')
                    .append(secret.variable());
        }
        for (Step.Agent agent : step.agents()) {
            what.append("\0\0agent\0").append(agent.id()).append('\0').append(agent.target());
        }
        try (RunMounts mounts =
                new RunMounts(step, bench, context, each -> make(each).tree(), this::folder)) {
            what.append(mounts.prepare());
            return once(step, on, what.toString(), () -> {
                Map<String, String> secrets = mounts.complete(!usesCache(step));
                return run(
                        step,
                        on,
                        settings.host().toBuilder().mergeFrom(mounts.host()).build(),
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

    private Tree run(Step.Run step, Tree on, HostConfig host, Map<String, String> variables)
            throws IOException, InterruptedException {
        List<String> environment = new ArrayList<>(step.environment());
        environment.removeIf(each -> variables.containsKey(each.substring(0, each.indexOf('='))));
        List<String> secrets = new ArrayList<>();
        variables.forEach((name, value) -> secrets.add(name + "=" + value));
        CreateContainer asked = CreateContainer.newBuilder()
                .setConfig(Config.newBuilder()
                        .setHostname(step.hostname())
                        .setUser(step.user())
                        .setWorkingDir(step.folder())
                        .addAllEnv(environment)
                        .addAllCmd(step.arguments()))
                .setHostConfig(host.toBuilder()
                        .setNetworkMode(step.network().equals("default") ? host.getNetworkMode() : step.network())
                        .setLogConfig(LogConfig.newBuilder().setType("none")))
                .build();
        Workbench.Ran ran = bench.run(on, use(step), asked, secrets, new Output.Listener() {
            @Override
            public void bytes(OutputStreamKind stream, byte[] bytes, int length) throws InterruptedException {
                progress.output(step, stream == OutputStreamKind.STDERR, bytes, length);
            }

            @Override
            public void end() {
                // The end of the program says it.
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
