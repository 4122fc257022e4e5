package io.skep.operations.project;

import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.certs.PrivateFiles;
import io.skep.common.EngineException;
import io.skep.common.files.FileTree;
import io.skep.common.files.FileTreeSource;
import io.skep.common.text.ByteSizes;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.file.ConfinedRoot;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.Mount;
import io.skep.engine.volume.shipped.ShippedVersion;
import io.skep.engine.volume.shipped.ShippedVolume;
import io.skep.linux.AtomicFiles;
import io.skep.registry.files.FileTreeStore;
import io.skep.store.view.StackFileTree;
import io.skep.task.container.TaskFiles;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.DrillOrder;
import io.skep.wire.DrillRecord;
import io.skep.wire.ProjectRecipe;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Starts an app from its backup beside the real one, judges it, and deletes it. Its containers are hidden, have an
 * internal network of their own, and mount only scratch space. A node runs one drill at a time.
 */
final class Drill {
    static final Duration HEALTH_PERIOD = Duration.ofSeconds(2);

    private static final String NAME = "skep-drill";
    private static final long FREE_BYTES_MIN = 1L << 30;

    private final Engine engine;
    private final DockerJson json;
    private final ResticDirectories directories;
    private final DrillOrder order;
    private final ProjectRecipe recipe;
    private final Path scratch;
    private final Set<String> withheld = new TreeSet<>();
    private final List<String> addedImages = new ArrayList<>();

    Drill(Engine engine, DockerJson json, ResticDirectories directories, DrillOrder order) {
        this.engine = engine;
        this.json = json;
        this.directories = directories;
        this.order = order;
        this.recipe = order.getRecipe();
        this.scratch = scratch(engine);
        withheld.addAll(order.getWithheldList());
    }

    private static Path scratch(Engine engine) {
        return engine.settings().dataRoot().resolve("drill");
    }

    private static Path secrets(Engine engine) {
        return engine.settings().execRoot().resolve("drill");
    }

    static boolean hasLeftovers(Engine engine) {
        return Files.exists(scratch(engine));
    }

    /** Deletes all that a drill has made, also one of a daemon that was killed. */
    static void clean(Engine engine) throws IOException, InterruptedException {
        // The newest first, so those in another's namespace go before it.
        for (Container container : engine.containers().all()) {
            if (container.record().getForDrill()) {
                engine.containers().ensureRemoved(container);
            }
        }
        engine.networks()
                .named(Set.of(NAME))
                .forEach(network -> engine.networks().remove(network.getId()));
        TaskFiles files = new TaskFiles(secrets(engine));
        for (Path task : PathSwap.entries(secrets(engine), _ -> true)) {
            files.remove(String.valueOf(task.getFileName()));
        }
        AtomicFiles.deleteTree(scratch(engine));
    }

    DrillRecord run() throws IOException, InterruptedException {
        clean(engine);
        PrivateFiles.createDirectory(scratch);
        try (Restic restic = new Restic(order.getRepository(), directories)) {
            return attempt(new RecipeDownloads(engine, restic, Map.of()));
        } catch (IOException | EngineException e) {
            return result(DrillRecord.Result.FAILED, String.valueOf(e.getMessage()))
                    .build();
        } finally {
            // After a cancellation, each call to containerd would fail.
            boolean interrupted = Thread.interrupted();
            clean(engine);
            addedImages.forEach(this::removeImage);
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private void removeImage(String id) {
        try {
            var _ = engine.images().removal().remove(id, false);
        } catch (EngineException _) {
            // Something else has begun to use it.
        }
    }

    private static DrillRecord.Builder result(DrillRecord.Result result, String reason) {
        return DrillRecord.newBuilder().setResult(result).setReason(reason);
    }

    private DrillRecord attempt(RecipeDownloads downloads) throws IOException, InterruptedException {
        List<DrillMember> members = order.getMembersCount() > 0
                ? DrillMember.ofStack(order, new TaskFiles(secrets(engine)))
                : DrillMember.ofProject(json, recipe, withheld);
        if (members.isEmpty()) {
            return result(DrillRecord.Result.IMPOSSIBLE, "it was stopped at the time of its backup")
                    .build();
        }
        long needed = FREE_BYTES_MIN + bytes(downloads);
        if (order.getBytesMax() > 0 && needed > order.getBytesMax()) {
            return result(
                            DrillRecord.Result.IMPOSSIBLE,
                            "it needs " + ByteSizes.format(needed) + ", and a scheduled drill may take "
                                    + ByteSizes.format(order.getBytesMax())
                                    + "; run \"skep backup drill\" to try it all the same")
                    .build();
        }
        long free = Files.getFileStore(scratch).getUsableSpace();
        if (needed > free) {
            return result(
                            DrillRecord.Result.SKIPPED,
                            "it needs " + ByteSizes.format(needed) + " of disk space, and its node has "
                                    + ByteSizes.format(free))
                    .build();
        }

        DrillMounts mounts = new DrillMounts(recipe, scratch, secrets(engine), withheld);
        mounts.download(downloads);
        for (ProjectRecipe.Image image : recipe.getImagesList()) {
            if (!downloads.has(image)) {
                downloads.provide(image, scratch.resolve("image"));
                addedImages.add(image.getId());
            } else if (!image.getDigest().isEmpty()) {
                // The node's copy says nothing about the repository's.
                Files.delete(downloads.download(downloads.snapshot(image), scratch.resolve("image")));
            }
        }
        Path shipped = order.getShippedFilesSnapshot().isEmpty()
                ? scratch
                : downloads.download(order.getShippedFilesSnapshot(), scratch.resolve("shipped"));

        var _ = engine.networks()
                .create(CreateNetwork.newBuilder()
                        .setName(NAME)
                        .setDriver("bridge")
                        .setInternal(true)
                        .build());
        Map<DrillMember, Container> containers = new LinkedHashMap<>();
        for (DrillMember member : members) {
            withheld.addAll(member.privileges());
            Container container = create(member, members, mounts, shipped);
            containers.put(member, container);
            Optional<Path> layer = mounts.layerOf(member.id());
            if (layer.isPresent()) {
                ContainerLayers.copyInto(container, layer.get());
            }
        }
        Optional<DrillJudge.Failure> failure = new DrillJudge(containers).run();
        if (failure.isEmpty()) {
            return result(DrillRecord.Result.PASSED, "").build();
        }
        return (withheld.isEmpty()
                        ? result(DrillRecord.Result.FAILED, failure.get().text())
                        : result(
                                DrillRecord.Result.IMPOSSIBLE,
                                failure.get().text() + " without " + String.join(", ", withheld)))
                .addAllLog(failure.get().log())
                .build();
    }

    /** An image needs disk space for its archive, its content and its unpacked layers. */
    private long bytes(RecipeDownloads downloads) throws IOException, InterruptedException {
        long bytes =
                order.getShippedFilesSnapshot().isEmpty() ? 0 : 2 * downloads.bytes(order.getShippedFilesSnapshot());
        for (ProjectRecipe.Data data : recipe.getDataList()) {
            bytes += downloads.bytes(data);
        }
        bytes += recipe.getSealedList().stream()
                .mapToLong(ProjectRecipe.Sealed::getBytes)
                .sum();
        for (ProjectRecipe.Image image : recipe.getImagesList()) {
            if (!image.getDigest().isEmpty()) {
                bytes += (downloads.has(image) ? 1 : 5) * downloads.bytes(downloads.snapshot(image));
            }
        }
        return bytes;
    }

    private Container create(DrillMember member, List<DrillMember> all, DrillMounts mounts, Path shipped)
            throws IOException {
        CreateContainer.Builder request = member.confined(imageOf(member));
        HostConfig.Builder host = request.getHostConfigBuilder();
        if (member.joins().isEmpty()) {
            // Its resolver must not ask the host's.
            host.setNetworkMode(NAME).addDns("127.0.0.1");
            request.getNetworkingConfigBuilder()
                    .putEndpointsConfig(
                            NAME,
                            EndpointSettings.newBuilder()
                                    .addAllAliases(member.aliases())
                                    .build());
        } else {
            host.setNetworkMode("container:" + NAME + "-"
                    + all.stream().map(DrillMember::name).toList().indexOf(member.joins()));
        }
        for (Mount mount : member.original().getHostConfig().getMountsList()) {
            ShippedVersion version = mounts.has(mount)
                    ? null
                    : ShippedVersion.of(mount.getVolumeOptions().getLabelsMap());
            if (version == null) {
                mounts.substitute(mount).ifPresent(host::addMounts);
            } else {
                Path directory = mounts.emptyDirectory();
                fill(directory, version, shipped, member);
                Path source = directory
                        .resolve(ConfinedRoot.clean(mount.getVolumeOptions().getSubpath()))
                        .toRealPath();
                if (source.startsWith(directory.toRealPath())) {
                    host.addMounts(DrillMounts.bind(source, mount));
                }
            }
        }
        return engine.containers().create(NAME + "-" + all.indexOf(member), request.build(), "");
    }

    /** Writes a stack's shipped files from their snapshot. */
    private void fill(Path directory, ShippedVersion version, Path shipped, DrillMember member) throws IOException {
        FileTreeStore store = new FileTreeStore(shipped, InstantSource.system());
        FileTreeSource source = new FileTreeSource() {
            @Override
            public InputStream index(String stack, String tree) throws IOException {
                return store.openIndex(new StackFileTree(stack, tree));
            }

            @Override
            public InputStream part(String stack, String tree, FileTree.Part part) throws IOException {
                return store.openPart(stack, part.digest());
            }
        };
        // Only a container says who its user is.
        Container probe =
                engine.containers().create("", member.confined(imageOf(member)).build(), "");
        new ShippedVolume(directory, source, recipe.getName())
                .provideReadOnly(version, probe.id(), engine.userOf(probe.record()), null);
    }

    private String imageOf(DrillMember member) {
        String named = member.original().getConfig().getImage();
        return recipe.getImagesList().stream()
                .filter(image -> image.getNamesList().contains(named))
                .map(ProjectRecipe.Image::getId)
                .findFirst()
                .orElse(named);
    }
}
