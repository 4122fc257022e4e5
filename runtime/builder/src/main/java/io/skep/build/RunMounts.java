package io.skep.build;

import io.skep.build.dockerfile.Lines;
import io.skep.common.Digests;
import io.skep.engine.Workbench;
import io.skep.engine.Workbench.Tree;
import io.skep.engine.file.Root;
import io.skep.engine.record.HostConfig;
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
    private final Step.Run step;
    private final Workbench bench;
    private final Logins logins;
    private final StepThreads.Work<Tree> trees;
    private final GivenFolders folders;
    private final HostConfig.Builder host = HostConfig.newBuilder();
    private final Deque<Closeable> open = new ArrayDeque<>();

    /** Resolves a named context to its directory; null selects the main context. */
    @FunctionalInterface
    interface GivenFolders {
        Path of(Step.@Nullable Files files) throws IOException, InterruptedException;
    }

    RunMounts(Step.Run step, Workbench bench, Logins logins, StepThreads.Work<Tree> trees, GivenFolders folders) {
        this.step = step;
        this.bench = bench;
        this.logins = logins;
        this.trees = trees;
        this.folders = folders;
    }

    HostConfig host() {
        return host.build();
    }

    /** Looks at what the step depends on by its mounts, and returns that as a text. */
    String prepare() throws IOException, InterruptedException {
        StringBuilder what = new StringBuilder();
        for (Step.Mount mount : step.mounts()) {
            what.append("\0\0")
                    .append(mount.kind())
                    .append('\0')
                    .append(mount.target())
                    .append('\0');
            Step from = mount.from();
            switch (mount.kind()) {
                case TMPFS ->
                    host.putTmpfs(mount.target(), mount.sizeBytes() == 0 ? "exec" : "exec,size=" + mount.sizeBytes());
                // What is in it makes no other step.
                case CACHE ->
                    what.append(String.join(
                            "\0",
                            mount.id(),
                            mount.source(),
                            from == null ? "" : trees.of(from).chainId()));
                case BIND -> what.append(bindFiles(mount));
            }
        }
        return what.toString();
    }

    /** Returns their digest. */
    private String bindFiles(Step.Mount mount) throws IOException, InterruptedException {
        Step from = mount.from();
        Path folder = from == null || from instanceof Step.Files
                ? folders.of((Step.Files) from)
                : hold(bench.open(trees.of(from))).path();
        Sources files = new Sources(folder, hold(Root.of(folder)), List.of());
        Sources.Source source = files.source(Root.clean(mount.source()));
        Path seen = mount.readOnly() ? folder : hold(bench.cover(folder)).path();
        bind(seen.resolve(folder.relativize(source.path())), mount.target(), mount.readOnly());
        return Digests.name(TreeDigest.of(files, List.of(source), true));
    }

    /**
     * Adds what is needed only when the program does run; returns the variables that no record may have.
     *
     * @param isFresh whether caches of earlier builds are unwanted
     */
    Map<String, String> complete(boolean isFresh) throws IOException, InterruptedException {
        String script = step.script();
        if (script != null) {
            Path place = Path.of(step.arguments().getLast());
            Path folder = Files.createTempDirectory(bench.folder(), "script");
            Files.setAttribute(folder, "unix:mode", 0755);
            Files.setAttribute(Files.writeString(folder.resolve(place.getFileName()), script), "unix:mode", 0755);
            bind(folder, String.valueOf(place.getParent()), true);
        }
        bindCaches(isFresh);
        Map<String, String> variables = bindSecrets();
        for (Step.Agent agent : step.agents()) {
            bindAgent(agent);
            variables.putIfAbsent("SSH_AUTH_SOCK", agent.target());
        }
        return variables;
    }

    /** Each once and all in one order, or a step that locks them would wait for itself, or two for each other. */
    private void bindCaches(boolean isFresh) throws IOException, InterruptedException {
        Map<String, List<Step.Mount>> byName = new TreeMap<>();
        for (Step.Mount mount : step.mounts()) {
            if (mount.kind() == Step.Mount.Kind.CACHE) {
                Step from = mount.from();
                String basis = from == null ? "" : trees.of(from).chainId() + '\0' + Root.clean(mount.source());
                byName.computeIfAbsent(mount.id() + '\0' + basis, _ -> new ArrayList<>())
                        .add(mount);
            }
        }
        for (List<Step.Mount> same : byName.values()) {
            Path folder = hold(cache(same.getFirst(), isFresh)).path();
            same.forEach(mount -> bind(folder, mount.target(), mount.readOnly()));
        }
    }

    private Workbench.CacheFolder cache(Step.Mount mount, boolean isFresh) throws IOException, InterruptedException {
        Step.Access access = mount.access();
        Workbench.CacheRequest request =
                new Workbench.CacheRequest(mount.id(), mount.sharing(), access.mode(), access.user(), access.group());
        Step from = mount.from();
        return from == null
                ? bench.cacheFolder(request, isFresh)
                : bench.cacheFolder(request, isFresh, trees.of(from), mount.source());
    }

    /** Asks for the secrets and puts them into memory; returns those that are variables. */
    private Map<String, String> bindSecrets() throws IOException {
        Map<String, String> variables = new LinkedHashMap<>();
        if (step.secrets().isEmpty()) {
            return variables;
        }
        Path memory = hold(bench.memory()).path();
        for (Step.Secret secret : step.secrets()) {
            Optional<byte[]> value = logins.secret(secret.id());
            if (value.isEmpty() && secret.isRequired()) {
                throw new BuildException("secret " + secret.id() + ": not found", Lines.NONE);
            }
            if (!secret.variable().isEmpty()) {
                variables.put(
                        secret.variable(),
                        value.map(bytes -> new String(bytes, StandardCharsets.UTF_8))
                                .orElse(""));
            }
            if (!secret.target().isEmpty() && value.isPresent()) {
                Path file = Files.write(Files.createTempFile(memory, "", ""), value.get());
                grant(file, secret.access());
                bind(file, secret.target(), true);
            }
        }
        return variables;
    }

    private void bindAgent(Step.Agent agent) throws IOException {
        Path socket = bench.socket();
        if (logins.agent(agent.id(), socket).map(this::hold).isPresent()) {
            grant(socket, agent.access());
            bind(socket, agent.target(), false);
        } else if (agent.isRequired()) {
            throw new BuildException("unset ssh forward key " + agent.id(), Lines.NONE);
        }
    }

    private static void grant(Path file, Step.Access access) throws IOException {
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

    private <T extends Closeable> T hold(T resource) {
        open.push(resource);
        return resource;
    }

    /** Closes all, also after one that fails: a cache would stay locked. */
    @Override
    public void close() throws IOException {
        if (!open.isEmpty()) {
            try (Closeable _ = open.removeLast()) {
                close();
            }
        }
    }
}
