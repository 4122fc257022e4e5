package io.skep.task.container;

import com.google.protobuf.ByteString;
import io.skep.common.EngineException;
import io.skep.common.template.Template;
import io.skep.engine.file.HostMounts;
import io.skep.engine.record.Mount;
import io.skep.linux.AtomicFiles;
import io.skep.linux.LinuxFiles;
import io.skep.wire.Config;
import io.skep.wire.ConfigReference;
import io.skep.wire.ContainerSpec;
import io.skep.wire.Driver;
import io.skep.wire.FileTarget;
import io.skep.wire.Secret;
import io.skep.wire.SecretReference;
import io.skep.wire.Task;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Provides the secrets and configs of tasks as files that are never written to disk.
 *
 * <p>Each task has a directory on a tmpfs with one file per secret and config, with the owner and mode from the service
 * spec. The files are bind-mounted into its container. The directory is a mount of its own, from the first such task to
 * the last, because the files inherit its flags and {@code /run} is usually {@code noexec}.
 *
 * <p>The size is bounded by the managers: at most 500 KiB per secret and 1000 KiB per config. Thread-safe; changes to
 * the directory are serialized.
 */
public final class TaskFiles {
    private static final Logger LOG = LoggerFactory.getLogger(TaskFiles.class);
    private static final String SECRETS = "/run/secrets/";
    private static final String GOLANG = "golang";
    /** As in Docker, a file is never setuid or setgid. */
    private static final int MODE_BITS = 0777;

    private final Path directory;
    private boolean mounted;
    private Map<String, Secret> secrets = Map.of();
    private Map<String, Config> configs = Map.of();

    /** @param directory used only for these files */
    public TaskFiles(Path directory) {
        this.directory = directory;
    }

    /** Replaces the secrets and configs that are available to tasks. */
    public synchronized void provide(List<Secret> newSecrets, List<Config> newConfigs) {
        Map<String, Secret> secretsById = new HashMap<>();
        newSecrets.forEach(each -> secretsById.put(each.getId(), each));
        Map<String, Config> configsById = new HashMap<>();
        newConfigs.forEach(each -> configsById.put(each.getId(), each));
        secrets = secretsById;
        configs = configsById;
    }

    /**
     * Writes a task's missing files, and returns the mounts for its container.
     *
     * @throws EngineException if a file cannot be created as the spec requires
     */
    public synchronized List<Mount> write(Task task, TaskNode node) throws IOException {
        ContainerSpec spec = task.getSpec().getContainer();
        List<Mount> mounts = new ArrayList<>();
        if (spec.getSecretsCount() + spec.getConfigsCount() == 0) {
            return mounts;
        }
        Path own = directory.resolve(task.getId());
        createDirectory(own);
        ContentRenderer filling = new ContentRenderer(task, node);
        for (SecretReference reference : spec.getSecretsList()) {
            if (!reference.hasFile()) {
                throw EngineException.invalid("secret " + reference.getSecretName() + " has no file target");
            }
            FileTarget target = reference.getFile();
            String path = target.getName().startsWith("/") ? target.getName() : SECRETS + target.getName();
            Path file = own.resolve("secret-" + reference.getSecretId() + "-" + mounts.size());
            write(file, target, () -> filling.render(reference));
            mounts.add(mount(file, path));
        }
        for (ConfigReference reference : spec.getConfigsList()) {
            if (!reference.hasFile()) {
                // A config without a file target is a credential spec, which only Windows supports.
                continue;
            }
            FileTarget target = reference.getFile();
            String path = target.getName().startsWith("/") ? target.getName() : "/" + target.getName();
            Path file = own.resolve("config-" + reference.getConfigId() + "-" + mounts.size());
            write(file, target, () -> filling.render(reference));
            mounts.add(mount(file, path));
        }
        return mounts;
    }

    /** Returns a task's directory, for other files that must not reach the disk. It may not exist. */
    Path directoryOf(String taskId) {
        return directory.resolve(taskId);
    }

    static Mount mount(Path file, String target) {
        return Mount.newBuilder()
                .setType("bind")
                .setSource(file.toString())
                .setTarget(target)
                .setReadOnly(true)
                .build();
    }

    synchronized void createDirectory(Path own) throws IOException {
        var ownerOnly = PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));
        Files.createDirectories(directory.toAbsolutePath().getParent());
        if (!Files.isDirectory(directory)) {
            mounted = false;
            Files.createDirectory(directory, ownerOnly);
        }
        if (!mounted) {
            mountDirectory();
            mounted = true;
        }
        if (!Files.isDirectory(own)) {
            Files.createDirectory(own, ownerOnly);
        }
    }

    /** Keeps the files of running tasks, which an earlier daemon may have left on a mount with other flags. */
    private void mountDirectory() throws IOException {
        if (!isInMemory()) {
            HostMounts.mount("tmpfs", directory, "tmpfs", List.of("mode=700"));
            return;
        }
        if (!HostMounts.isMounted(directory.toRealPath())) {
            HostMounts.mount(directory.toString(), directory, "", List.of("bind"));
        }
        HostMounts.mount("", directory, "", List.of("remount", "bind", "relatime"));
    }

    private boolean isInMemory() throws IOException {
        String type = Files.getFileStore(directory).type();
        return type.equals("tmpfs") || type.equals("ramfs");
    }

    private static void write(Path file, FileTarget target, Supplier<ByteString> content) throws IOException {
        if (Files.exists(file)) {
            return;
        }
        int uid = number(target.getUid(), "uid", target);
        int gid = number(target.getGid(), "gid", target);
        // Write to a temporary file and rename it: an existing file counts as complete, and may already be mounted.
        Path written = file.resolveSibling(file.getFileName() + ".new");
        Files.deleteIfExists(written);
        Files.createFile(written, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        try (OutputStream out = Files.newOutputStream(written, StandardOpenOption.WRITE)) {
            content.get().writeTo(out);
        }
        Files.setAttribute(written, "unix:uid", uid);
        Files.setAttribute(written, "unix:gid", gid);
        Files.setAttribute(written, "unix:mode", target.getMode() & MODE_BITS);
        Files.move(written, file);
    }

    private static int number(String text, String what, FileTarget target) {
        if (text.isEmpty()) {
            return 0;
        }
        try {
            return Integer.parseUnsignedInt(text);
        } catch (NumberFormatException e) {
            throw EngineException.invalid(
                    "invalid " + what + " \"" + text + "\" for file " + target.getName() + ": expected a number");
        }
    }

    /** Removes a task's files. */
    public synchronized void remove(String taskId) throws IOException {
        Path own = directory.resolve(taskId);
        if (!Files.isDirectory(own)) {
            return;
        }
        AtomicFiles.deleteTree(own);
        try (Stream<Path> left = Files.list(directory)) {
            if (left.findAny().isPresent()) {
                return;
            }
        }
        mounted = false;
        try {
            if (HostMounts.isMounted(directory.toRealPath())) {
                LinuxFiles.unmount(directory, LinuxFiles.MNT_DETACH);
            }
            Files.delete(directory);
        } catch (IOException e) {
            LOG.warn("failed to remove {}: {}", directory, e.getMessage());
        }
    }

    /** Renders the secrets and configs of one task, expanding templates. */
    private final class ContentRenderer {
        private final Task task;
        private final TaskTemplates placeholders;
        private final Map<String, Template.TemplateFunction> calls = new HashMap<>();

        ContentRenderer(Task task, TaskNode node) {
            this.task = task;
            this.placeholders = new TaskTemplates(task, node);
            calls.put("secret", arguments -> text(secretOf(String.valueOf(arguments.getFirst()))));
            calls.put("config", arguments -> text(configOf(String.valueOf(arguments.getFirst()))));
            calls.put("env", arguments -> variable(String.valueOf(arguments.getFirst())));
        }

        ByteString render(SecretReference reference) {
            Secret secret = secret(reference);
            return expand(
                    "secret " + reference.getSecretName(),
                    secret.getSpec().hasTemplating() ? secret.getSpec().getTemplating() : null,
                    secret.getSpec().getData());
        }

        ByteString render(ConfigReference reference) {
            Config config = config(reference);
            return expand(
                    "config " + reference.getConfigName(),
                    config.getSpec().hasTemplating() ? config.getSpec().getTemplating() : null,
                    config.getSpec().getData());
        }

        private ByteString expand(String what, @Nullable Driver templating, ByteString data) {
            if (templating == null) {
                return data;
            }
            if (!templating.getName().equals(GOLANG)) {
                throw EngineException.invalid(
                        what + ": invalid template driver \"" + templating.getName() + "\": expected " + GOLANG);
            }
            return ByteString.copyFromUtf8(placeholders.expand(what, text(data), calls));
        }

        private Secret secret(SecretReference reference) {
            Secret own = secrets.get(reference.getSecretId() + "." + task.getId());
            Secret found = own == null ? secrets.get(reference.getSecretId()) : own;
            if (found == null) {
                throw EngineException.notFound("secret " + reference.getSecretName() + " not found on this node");
            }
            return found;
        }

        private Config config(ConfigReference reference) {
            Config found = configs.get(reference.getConfigId());
            if (found == null) {
                throw EngineException.notFound("config " + reference.getConfigName() + " not found on this node");
            }
            return found;
        }

        private ByteString secretOf(String target) {
            for (SecretReference each : task.getSpec().getContainer().getSecretsList()) {
                if (each.getFile().getName().equals(target)) {
                    return secret(each).getSpec().getData();
                }
            }
            throw EngineException.invalid("template: secret target " + target + " not found");
        }

        private ByteString configOf(String target) {
            for (ConfigReference each : task.getSpec().getContainer().getConfigsList()) {
                if (each.getFile().getName().equals(target)) {
                    return config(each).getSpec().getData();
                }
            }
            throw EngineException.invalid("template: config target " + target + " not found");
        }

        private String variable(String name) {
            String value = "";
            for (String each : task.getSpec().getContainer().getEnvList()) {
                if (each.startsWith(name + "=")) {
                    value = placeholders.expandVariable(each).substring(name.length() + 1);
                }
            }
            return value;
        }

        private static String text(ByteString data) {
            return data.toStringUtf8();
        }
    }
}
