package io.skep.build;

import io.skep.build.dockerfile.Dockerfile;
import io.skep.build.dockerfile.DockerfileException;
import io.skep.common.EngineException;
import io.skep.engine.Engine;
import io.skep.engine.Workbench;
import io.skep.engine.record.HostConfig;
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
     * @throws EngineException when nothing can be built of what was sent
     * @throws BuildException when a step fails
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
        try (Workbench bench = engine.workbench()) {
            new ClassicBuild(request, progress).run(engine, bench, context);
        }
    }

    private void run(Engine engine, Workbench bench, InputStream in) throws InterruptedException {
        Path folder;
        Dockerfile file;
        try {
            folder = request.remote().isEmpty()
                    ? ContextArchive.unpack(in, bench.folder().resolve("context"))
                    : new RemoteFiles(bench, Logins.NONE).context(request.remote(), request.dockerfile(), false);
            file = Dockerfile.parse(ContextFiles.text(folder, request.dockerfile())
                    .orElseThrow(() -> new EngineException(
                            EngineException.Kind.INTERNAL,
                            "Cannot locate specified Dockerfile: " + request.dockerfile())));
            ContextFiles.removeIgnored(folder, request.dockerfile());
        } catch (DockerfileException e) {
            throw EngineException.invalid(e.text());
        } catch (IOException e) {
            throw EngineException.internal("failed to read build context: " + e.getMessage(), e);
        }
        EngineImages images = new EngineImages(
                engine.images(), request.pull(), request.credentials(), request.quiet() ? each -> {} : progress);
        Plan plan = Planner.plan(file, request.plan(), images);
        Emulation.require(plan, "build on a node with that platform, or use docker buildx, which selects one");
        Builder.Built built;
        try (SharedSteps steps = stepsElsewhere(engine)) {
            built = build(bench, images, folder, plan, steps);
        }
        String id = bench.keep(built.image(Map.of()), request.names());
        tell(id, plan);
    }

    private SharedSteps stepsElsewhere(Engine engine) throws InterruptedException {
        SharedSteps steps = new SharedSteps();
        for (String name : request.cacheFrom()) {
            try {
                var _ = steps.add(engine.images(), name, request.credentials().apply(name), false);
            } catch (IOException | EngineException e) {
                // The steps of one that is here are known anyhow.
                if (!request.quiet() && !engine.images().has(name)) {
                    say("[Warning] failed to import build cache from " + name + ": " + e.getMessage() + "\n");
                }
            }
        }
        return steps;
    }

    private Builder.Built build(Workbench bench, EngineImages images, Path folder, Plan plan, SharedSteps steps)
            throws InterruptedException {
        return new Builder(
                        bench,
                        image -> images.tree(image, bench),
                        () -> folder,
                        new Builder.Settings(
                                _ -> request.useCache(),
                                request.host(),
                                request.plan().date(),
                                steps,
                                false),
                        new Told(),
                        InstantSource.system())
                .build(plan);
    }

    private void tell(String id, Plan plan) {
        if (request.quiet()) {
            say(id + "\n");
            return;
        }
        if (!plan.unusedArguments().isEmpty()) {
            say("[Warning] One or more build-args " + plan.unusedArguments() + " were not consumed\n");
        }
        progress.accept(new ImageProgress.Built(id));
        say("Successfully built " + shortened(id) + "\n");
        for (String name : request.names()) {
            say("Successfully tagged " + Reference.parse(name).orLatest().familiar() + "\n");
        }
    }

    private void say(String text) {
        progress.accept(new ImageProgress.Output(text));
    }

    private static String shortened(String digest) {
        return digest.substring(digest.indexOf(':') + 1).substring(0, SHORT_ID_LENGTH);
    }

    /** Reports progress in the text format of the classic builder. */
    private final class Told implements Progress {
        /** The Docker daemon colours standard error, and clients tell the streams apart by that. */
        private static final String RED = "\u001b[91m";

        private static final String RESET = "\u001b[0m";

        /** The output is a single text stream, so steps run sequentially. */
        @Override
        public boolean isSideBySide() {
            return false;
        }

        @Override
        public void instruction(int number, int count, String text) {
            if (!request.quiet()) {
                say("Step " + number + "/" + count + " : " + text);
                say("\n");
            }
        }

        @Override
        public void started(Step step) {
            // Its instruction was listed.
        }

        @Override
        public void output(Step step, boolean error, byte[] bytes, int length) {
            if (!request.quiet()) {
                String text = new String(bytes, 0, length, StandardCharsets.UTF_8);
                say(error ? RED + text + RESET : text);
            }
        }

        @Override
        public void completed(Step step, boolean cached, @Nullable String failure) {
            if (cached && !request.quiet() && !(step instanceof Step.Base)) {
                say(" ---> Using cache\n");
            }
        }
    }
}
