package io.skep.builder;

import io.skep.builder.context.BuildSecrets;
import io.skep.builder.copy.ContentHasher;
import io.skep.builder.copy.CopySources;
import io.skep.builder.dockerfile.LineRange;
import io.skep.builder.plan.BuildException;
import io.skep.builder.plan.BuildStep;
import io.skep.common.Digests;
import io.skep.engine.file.ConfinedRoot;
import io.skep.engine.record.HostConfig;
import io.skep.engine.workspace.BuildWorkspace;
import io.skep.engine.workspace.BuildWorkspace.Tree;
import io.skep.linux.LinuxFiles;
import java.io.Closeable;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The mounts of one RUN step: bind mounts, cache mounts, secrets and SSH agents. */
final class RunMounts implements Closeable {
    private final BuildStep.Run step;
    private final BuildWorkspace workspace;
    private final BuildSecrets secrets;
    private final StepScheduler.StepFunction<Tree> trees;
    private final ContextResolver directories;
    private final HostConfig.Builder host = HostConfig.newBuilder();
    private final Deque<Closeable> open = new ArrayDeque<>();

    /** Resolves a named context to its directory; null selects the main context. */
    @FunctionalInterface
    interface ContextResolver {
        Path of(BuildStep.@Nullable NamedContext files) throws IOException, InterruptedException;
    }

    RunMounts(
            BuildStep.Run step,
            BuildWorkspace workspace,
            BuildSecrets secrets,
            StepScheduler.StepFunction<Tree> trees,
            ContextResolver directories) {
        this.step = step;
        this.workspace = workspace;
        this.secrets = secrets;
        this.trees = trees;
        this.directories = directories;
    }

    HostConfig hostConfig() {
        return host.build();
    }

    /** Prepares the bind and tmpfs mounts, and returns the mounts' contribution to the cache key. */
    String prepare() throws IOException, InterruptedException {
        StringBuilder what = new StringBuilder();
        for (BuildStep.Mount mount : step.mounts()) {
            what.append("\0\0")
                    .append(mount.kind())
                    .append('\0')
                    .append(mount.target())
                    .append('\0');
            BuildStep from = mount.from();
            switch (mount.kind()) {
                case TMPFS ->
                    host.putTmpfs(mount.target(), mount.sizeBytes() == 0 ? "exec" : "exec,size=" + mount.sizeBytes());
                // The contents of a cache mount are not part of the cache key.
                case CACHE ->
                    what.append(String.join(
                            "\0",
                            mount.id(),
                            mount.source(),
                            from == null ? "" : trees.apply(from).chainId()));
                case BIND -> what.append(bindFiles(mount));
            }
        }
        return what.toString();
    }

    /** Adds a bind mount, and returns the content digest of its files. */
    private String bindFiles(BuildStep.Mount mount) throws IOException, InterruptedException {
        BuildStep from = mount.from();
        Path directory = from == null || from instanceof BuildStep.NamedContext
                ? directories.of((BuildStep.NamedContext) from)
                : track(workspace.open(trees.apply(from))).path();
        CopySources files = new CopySources(directory, track(ConfinedRoot.of(directory)), List.of());
        CopySources.Source source = files.source(ConfinedRoot.clean(mount.source()));
        Path seen = mount.readOnly()
                ? directory
                : track(workspace.mountScratchOverlay(directory)).path();
        bind(seen.resolve(directory.relativize(source.path())), mount.target(), mount.readOnly());
        return Digests.format(ContentHasher.digest(files, List.of(source), true));
    }

    /**
     * Adds the mounts that are needed only on a cache miss. Returns secret environment variables, which must not be
     * persisted.
     *
     * @param isFresh whether to ignore the cache mount contents of earlier builds
     */
    Map<String, String> mountForRun(boolean isFresh) throws IOException, InterruptedException {
        String script = step.script();
        if (script != null) {
            Path place = Path.of(step.arguments().getLast());
            Path directory = Files.createTempDirectory(workspace.directory(), "script");
            Files.setAttribute(directory, "unix:mode", 0755);
            Files.setAttribute(Files.writeString(directory.resolve(place.getFileName()), script), "unix:mode", 0755);
            bind(directory, String.valueOf(place.getParent()), true);
        }
        bindCaches(isFresh);
        Map<String, String> variables = bindSecrets();
        for (BuildStep.SshAgent agent : step.sshAgents()) {
            bindAgent(agent);
            variables.putIfAbsent("SSH_AUTH_SOCK", agent.target());
        }
        return variables;
    }

    /**
     * Acquires each cache once and in sorted order, so that a step cannot deadlock with itself or with another step.
     */
    private void bindCaches(boolean isFresh) throws IOException, InterruptedException {
        Map<String, List<BuildStep.Mount>> byName = new TreeMap<>();
        for (BuildStep.Mount mount : step.mounts()) {
            if (mount.kind() == BuildStep.Mount.Kind.CACHE) {
                BuildStep from = mount.from();
                String basis =
                        from == null ? "" : trees.apply(from).chainId() + '\0' + ConfinedRoot.clean(mount.source());
                byName.computeIfAbsent(mount.id() + '\0' + basis, _ -> new ArrayList<>())
                        .add(mount);
            }
        }
        for (List<BuildStep.Mount> same : byName.values()) {
            Path directory = track(cache(same.getFirst(), isFresh)).path();
            same.forEach(mount -> bind(directory, mount.target(), mount.readOnly()));
        }
    }

    private BuildWorkspace.CacheDirectory cache(BuildStep.Mount mount, boolean isFresh)
            throws IOException, InterruptedException {
        BuildStep.Permissions access = mount.permissions();
        BuildWorkspace.CacheRequest request = new BuildWorkspace.CacheRequest(
                mount.id(), mount.sharing(), access.mode(), access.user(), access.group());
        BuildStep from = mount.from();
        return from == null
                ? workspace.cacheDirectory(request, isFresh)
                : workspace.cacheDirectory(request, isFresh, trees.apply(from), mount.source());
    }

    /** Fetches the secrets from the client into a tmpfs, and returns those exposed as environment variables. */
    private Map<String, String> bindSecrets() throws IOException {
        Map<String, String> variables = new LinkedHashMap<>();
        if (step.secrets().isEmpty()) {
            return variables;
        }
        Path memory = track(workspace.mountTmpfs()).path();
        for (BuildStep.Secret secret : step.secrets()) {
            Optional<byte[]> value = secrets.secret(secret.id());
            if (value.isEmpty() && secret.isRequired()) {
                throw new BuildException("secret " + secret.id() + ": not found", LineRange.NONE);
            }
            if (!secret.variable().isEmpty()) {
                variables.put(
                        secret.variable(),
                        value.map(bytes -> new String(bytes, StandardCharsets.UTF_8))
                                .orElse(""));
            }
            if (!secret.target().isEmpty() && value.isPresent()) {
                Path file = Files.write(Files.createTempFile(memory, "", ""), value.get());
                applyPermissions(file, secret.permissions());
                bind(file, secret.target(), true);
            }
        }
        return variables;
    }

    private void bindAgent(BuildStep.SshAgent agent) throws IOException {
        Path socket = workspace.newSocketPath();
        if (secrets.forwardSshAgent(agent.id(), socket).map(this::track).isPresent()) {
            applyPermissions(socket, agent.permissions());
            bind(socket, agent.target(), false);
        } else if (agent.isRequired()) {
            throw new BuildException("unset ssh forward key " + agent.id(), LineRange.NONE);
        }
    }

    private static void applyPermissions(Path file, BuildStep.Permissions access) throws IOException {
        LinuxFiles.setOwner(file, access.user(), access.group());
        Files.setAttribute(file, "unix:mode", access.mode());
    }

    private void bind(Path source, String target, boolean readOnly) {
        host.addMountsBuilder()
                .setType("bind")
                .setSource(source.toString())
                .setTarget(target)
                .setReadOnly(readOnly);
    }

    private <T extends Closeable> T track(T resource) {
        open.push(resource);
        return resource;
    }

    /** Closes all resources even if one fails; otherwise a cache would stay locked. */
    @Override
    public void close() throws IOException {
        if (!open.isEmpty()) {
            try (Closeable _ = open.removeLast()) {
                close();
            }
        }
    }
}
