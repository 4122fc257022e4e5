package io.skep.builder;

import io.skep.builder.context.BuildSecrets;
import io.skep.builder.context.ContextArchive;
import io.skep.builder.context.ContextFiles;
import io.skep.builder.context.RemoteFetcher;
import io.skep.builder.dockerfile.Dockerfile;
import io.skep.builder.dockerfile.DockerfileException;
import io.skep.builder.plan.BuildPlan;
import io.skep.builder.plan.BuildRequest;
import io.skep.builder.plan.BuildStep;
import io.skep.builder.plan.Emulation;
import io.skep.builder.plan.Planner;
import io.skep.common.EngineException;
import io.skep.engine.Engine;
import io.skep.engine.record.HostConfig;
import io.skep.engine.workspace.BuildWorkspace;
import io.skep.image.ImageProgress;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A build for clients without BuildKit: one request carries the whole context, and the response is a stream of
 * human-readable lines.
 *
 * <p>These clients parse the image ID from the {@code Successfully built} line.
 */
public final class ClassicBuild {
    private static final int SHORT_ID_LENGTH = 12;

    /**
     * The parameters of a classic build.
     *
     * @param names image tags
     * @param remote URL of the context; empty if the context is the request body
     * @param dockerfile path within the context
     * @param pull whether to pull newer base images
     * @param quiet whether to print only the image ID
     * @param host resource limits and settings for RUN containers
     * @param cacheFrom images to use as cache sources
     * @param credentials returns the registry credentials for an image
     */
    public record Request(
            List<String> names,
            String remote,
            String dockerfile,
            BuildRequest plan,
            boolean useCache,
            boolean pull,
            boolean quiet,
            HostConfig host,
            List<String> cacheFrom,
            UnaryOperator<String> credentials) {}

    private final Request request;
    private final Consumer<ImageProgress> progress;

    private ClassicBuild(Request request, Consumer<ImageProgress> progress) {
        this.request = request;
        this.progress = progress;
    }

    /**
     * Builds an image.
     *
     * @throws EngineException if the request or its context is invalid
     * @throws BuildException if a step fails
     */
    public static void run(Engine engine, Request request, InputStream context, Consumer<ImageProgress> progress)
            throws InterruptedException {
        for (String name : request.names()) {
            try {
                var _ = Reference.parse(name);
            } catch (IllegalArgumentException e) {
                throw EngineException.internal(String.valueOf(e.getMessage()), e);
            }
        }
        try (BuildWorkspace workspace = engine.newBuildWorkspace()) {
            new ClassicBuild(request, progress).run(engine, workspace, context);
        }
    }

    private void run(Engine engine, BuildWorkspace workspace, InputStream in) throws InterruptedException {
        Path directory;
        Dockerfile file;
        try {
            directory = request.remote().isEmpty()
                    ? ContextArchive.unpack(in, workspace.directory().resolve("context"))
                    : new RemoteFetcher(workspace, BuildSecrets.NONE)
                            .fetchContext(request.remote(), request.dockerfile(), false);
            file = Dockerfile.parse(ContextFiles.text(directory, request.dockerfile())
                    .orElseThrow(() -> new EngineException(
                            EngineException.Kind.INTERNAL,
                            "Cannot locate specified Dockerfile: " + request.dockerfile())));
            ContextFiles.removeIgnored(directory, request.dockerfile());
        } catch (DockerfileException e) {
            throw EngineException.invalid(e.message());
        } catch (IOException e) {
            throw EngineException.internal("failed to read build context: " + e.getMessage(), e);
        }
        EngineImageResolver images = new EngineImageResolver(
                engine.images(), request.pull(), request.credentials(), request.quiet() ? each -> {} : progress);
        BuildPlan plan = Planner.plan(file, request.plan(), images);
        Emulation.requireRunnable(plan, "build on a node with that platform, or use docker buildx, which selects one");
        Builder.Result built;
        try (ExternalCache steps = importCache(engine)) {
            built = build(workspace, images, directory, plan, steps);
        }
        String id = workspace.storeImage(built.image(Map.of()), request.names());
        reportResult(id, plan);
    }

    private ExternalCache importCache(Engine engine) throws InterruptedException {
        ExternalCache steps = new ExternalCache();
        for (String name : request.cacheFrom()) {
            try {
                var _ = steps.add(
                        engine.images().distribution(),
                        name,
                        request.credentials().apply(name),
                        false);
            } catch (IOException | EngineException e) {
                // No warning for a local image: its steps are already in the build cache.
                if (!request.quiet() && !engine.images().queries().has(name)) {
                    print("[Warning] failed to import build cache from " + name + ": " + e.getMessage() + "\n");
                }
            }
        }
        return steps;
    }

    private Builder.Result build(
            BuildWorkspace workspace, EngineImageResolver images, Path directory, BuildPlan plan, ExternalCache steps)
            throws InterruptedException {
        return new Builder(
                        workspace,
                        image -> images.tree(image, workspace),
                        () -> directory,
                        new Builder.Settings(
                                _ -> request.useCache(),
                                request.host(),
                                request.plan().sourceDateEpoch(),
                                steps,
                                false),
                        new TextProgress(),
                        InstantSource.system())
                .build(plan);
    }

    private void reportResult(String id, BuildPlan plan) {
        if (request.quiet()) {
            print(id + "\n");
            return;
        }
        if (!plan.unusedArguments().isEmpty()) {
            print("[Warning] One or more build-args " + plan.unusedArguments() + " were not consumed\n");
        }
        progress.accept(new ImageProgress.Built(id));
        print("Successfully built " + shortId(id) + "\n");
        for (String name : request.names()) {
            print("Successfully tagged " + Reference.parse(name).orLatest().familiar() + "\n");
        }
    }

    private void print(String text) {
        progress.accept(new ImageProgress.Output(text));
    }

    private static String shortId(String digest) {
        return digest.substring(digest.indexOf(':') + 1).substring(0, SHORT_ID_LENGTH);
    }

    /** Reports progress in the text format of the classic builder. */
    private final class TextProgress implements BuildProgress {
        /** The Docker daemon colours standard error, and clients tell the streams apart by that. */
        private static final String RED = "\u001b[91m";

        private static final String RESET = "\u001b[0m";

        /** The output is a single text stream, so steps run sequentially. */
        @Override
        public boolean allowsParallelSteps() {
            return false;
        }

        @Override
        public void instructionStarted(int number, int count, String text) {
            if (!request.quiet()) {
                print("Step " + number + "/" + count + " : " + text);
                print("\n");
            }
        }

        @Override
        public void started(BuildStep step) {
            // Already printed by instructionStarted.
        }

        @Override
        public void output(BuildStep step, boolean error, byte[] bytes, int length) {
            if (!request.quiet()) {
                String text = new String(bytes, 0, length, StandardCharsets.UTF_8);
                print(error ? RED + text + RESET : text);
            }
        }

        @Override
        public void completed(BuildStep step, boolean cached, @Nullable String failure) {
            if (cached && !request.quiet() && !(step instanceof BuildStep.Base)) {
                print(" ---> Using cache\n");
            }
        }
    }
}
