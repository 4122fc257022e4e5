package io.skep.engine.workspace;

import io.skep.common.container.OutputStreamKind;
import io.skep.common.label.SkepLabel;
import io.skep.containerd.types.Mount;
import io.skep.engine.container.Container;
import io.skep.engine.container.ContainerAttachment;
import io.skep.engine.container.ContainerContext;
import io.skep.engine.container.Containers;
import io.skep.engine.container.ProcessOutput;
import io.skep.engine.container.SecretVariables;
import io.skep.engine.file.LayeredFileReader;
import io.skep.engine.record.Config;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.HostConfig;
import io.skep.engine.workspace.BuildWorkspace.LayerUse;
import io.skep.engine.workspace.BuildWorkspace.RunResult;
import io.skep.engine.workspace.BuildWorkspace.Tree;
import io.skep.image.ImageSource.Image;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs the commands of one build in containers. */
final class StepContainers {
    private static final Logger LOG = LoggerFactory.getLogger(StepContainers.class);
    private static final List<String> ALWAYS_MOUNTED = List.of("/etc/hosts", "/etc/resolv.conf");
    private static final Duration OUTPUT_TIMEOUT = Duration.ofSeconds(10);

    /** Uses separate threads, because an interrupt would abort both a container operation and its rollback. */
    private static final Executor UNINTERRUPTED =
            change -> Thread.ofVirtual().name("build-container").start(change);

    private final ContainerContext context;
    private final Containers containers;
    private final StepLayers stepLayers;
    private final String build;
    private final Queue<CompletableFuture<Void>> removals = new ConcurrentLinkedQueue<>();

    /** @param build the value of the containers' build label */
    StepContainers(ContainerContext parts, Containers containers, StepLayers made, String build) {
        this.context = parts;
        this.containers = containers;
        this.stepLayers = made;
        this.build = build;
    }

    RunResult run(
            Tree on,
            LayerUse use,
            CreateContainer request,
            @Nullable SecretVariables secrets,
            ProcessOutput.Listener listener)
            throws IOException, InterruptedException {
        CreateContainer marked = request.toBuilder()
                .setConfig(request.getConfig().toBuilder().putLabels(SkepLabel.BUILD.key(), build))
                .build();

        Container container = uninterruptibly(() -> containers.create(
                "",
                marked,
                new Image(
                        request.getConfig().getImage(),
                        "",
                        Config.getDefaultInstance(),
                        on.chainId(),
                        marked.getConfig().getImage())));
        if (secrets != null) {
            container.setSecretVariables(secrets);
        }
        try {
            List<Mount> snapshot = context.layers().mounts(container.id());
            List<String> mountPoints = missing(snapshot, request.getHostConfig());
            CountDownLatch outputClosed = new CountDownLatch(1);
            CompletableFuture<Integer> exit = container.firstExit();
            try (ContainerAttachment _ = container.attach(new ProcessOutput.Listener() {
                @Override
                public void bytes(OutputStreamKind stream, byte[] bytes, int length)
                        throws IOException, InterruptedException {
                    listener.bytes(stream, bytes, length);
                }

                @Override
                public void end() {
                    listener.end();
                    outputClosed.countDown();
                }
            })) {
                var _ = uninterruptibly(() -> {
                    container.start();
                    return container;
                });
                int code = exit.get();
                // A leftover child process may hold the output open.
                var _ = outputClosed.await(OUTPUT_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
                return code == 0
                        ? new RunResult(0, stepLayers.commitContainer(on, use, container.id(), snapshot, mountPoints))
                        : new RunResult(code, on);
            } catch (ExecutionException e) {
                throw new IOException(
                        "failed to wait for build step: "
                                + Objects.requireNonNullElse(e.getCause(), e).getMessage(),
                        e);
            } catch (IOException | InterruptedException | RuntimeException e) {
                throw e;
            } catch (Exception e) {
                throw new IOException(String.valueOf(e.getMessage()), e);
            }
        } finally {
            // Network teardown is slow in the kernel, and the next step need not wait for it.
            boolean hasEnded = container.firstExit().isDone();
            CompletableFuture<Void> removal = CompletableFuture.runAsync(() -> remove(container), UNINTERRUPTED);
            removals.add(removal);
            if (!hasEnded) {
                removal.join();
            }
        }
    }

    /** Runs an operation to completion, preserving the thread's interrupt status. */
    private static Container uninterruptibly(Supplier<Container> change) {
        try {
            return CompletableFuture.supplyAsync(change, UNINTERRUPTED).join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException failure ? failure : e;
        }
    }

    private void remove(Container container) {
        try {
            containers.remove(container, true, true);
        } catch (InterruptedException | RuntimeException e) {
            LOG.warn("build: failed to remove step container, will retry at the next engine start: {}", e.getMessage());
        }
    }

    void awaitRemovals() {
        removals.forEach(CompletableFuture::join);
    }

    /** Returns the mount points and parent directories that the runtime will create, deepest first. */
    private static List<String> missing(List<Mount> snapshot, HostConfig host) throws IOException {
        List<String> targets = new ArrayList<>(ALWAYS_MOUNTED);
        targets.addAll(host.getTmpfsMap().keySet());
        host.getMountsList().forEach(mount -> targets.add(mount.getTarget()));
        LayeredFileReader files = new LayeredFileReader(snapshot);
        List<String> missing = new ArrayList<>();
        for (String target : targets) {
            missing.addAll(files.missing(target));
        }
        return missing;
    }
}
