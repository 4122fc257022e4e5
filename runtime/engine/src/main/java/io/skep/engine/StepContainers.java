package io.skep.engine;

import io.skep.common.OutputStreamKind;
import io.skep.containerd.types.Mount;
import io.skep.engine.Workbench.Ran;
import io.skep.engine.Workbench.Tree;
import io.skep.engine.Workbench.Use;
import io.skep.engine.file.RootFiles;
import io.skep.engine.record.Config;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.HostConfig;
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
    private static final Duration OUTPUT_PATIENCE = Duration.ofSeconds(10);

    /** An interrupt would break off a change to a container, and then each call that takes it back. */
    private static final Executor UNINTERRUPTED =
            change -> Thread.ofVirtual().name("build-container").start(change);

    private final ContainerParts parts;
    private final Containers containers;
    private final StepLayers made;
    private final String build;
    private final Queue<CompletableFuture<Void>> removals = new ConcurrentLinkedQueue<>();

    /** @param build what they are labelled with */
    StepContainers(ContainerParts parts, Containers containers, StepLayers made, String build) {
        this.parts = parts;
        this.containers = containers;
        this.made = made;
        this.build = build;
    }

    Ran run(Tree on, Use use, CreateContainer asked, @Nullable SecretVariables secrets, Output.Listener listener)
            throws IOException, InterruptedException {
        CreateContainer marked = asked.toBuilder()
                .setConfig(asked.getConfig().toBuilder().putLabels(Container.BUILD_LABEL, build))
                .build();

        Container container = whole(() -> containers.create(
                "",
                marked,
                new Image(
                        asked.getConfig().getImage(),
                        "",
                        Config.getDefaultInstance(),
                        on.chainId(),
                        marked.getConfig().getImage())));
        if (secrets != null) {
            container.tellSecretly(secrets);
        }
        try {
            List<Mount> snapshot = parts.layers().mounts(container.id());
            List<String> places = missing(snapshot, asked.getHostConfig());
            CountDownLatch heard = new CountDownLatch(1);
            CompletableFuture<Integer> exit = container.firstEnd();
            try (Container.Attachment _ = container.attach(new Output.Listener() {
                @Override
                public void bytes(OutputStreamKind stream, byte[] bytes, int length)
                        throws IOException, InterruptedException {
                    listener.bytes(stream, bytes, length);
                }

                @Override
                public void end() {
                    listener.end();
                    heard.countDown();
                }
            })) {
                var _ = whole(() -> {
                    container.start();
                    return container;
                });
                int code = exit.get();
                // Something that it left behind may hold its output open.
                var _ = heard.await(OUTPUT_PATIENCE.toSeconds(), TimeUnit.SECONDS);
                return code == 0 ? new Ran(0, made.take(on, use, container.id(), snapshot, places)) : new Ran(code, on);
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
            // The kernel takes its time over a network; the next step need not wait for that.
            boolean hasEnded = container.firstEnd().isDone();
            CompletableFuture<Void> removal = CompletableFuture.runAsync(() -> remove(container), UNINTERRUPTED);
            removals.add(removal);
            if (!hasEnded) {
                removal.join();
            }
        }
    }

    /** Makes a change to its end; an interrupt that comes meanwhile stays set. */
    private static Container whole(Supplier<Container> change) {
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

    /** Returns the places of mounts that are not there, and will be made; each before the folder it is in. */
    private static List<String> missing(List<Mount> snapshot, HostConfig host) throws IOException {
        List<String> targets = new ArrayList<>(ALWAYS_MOUNTED);
        targets.addAll(host.getTmpfsMap().keySet());
        host.getMountsList().forEach(mount -> targets.add(mount.getTarget()));
        RootFiles files = new RootFiles(snapshot);
        List<String> missing = new ArrayList<>();
        for (String target : targets) {
            missing.addAll(files.missing(target));
        }
        return missing;
    }
}
