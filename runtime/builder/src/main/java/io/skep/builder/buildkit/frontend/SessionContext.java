package io.skep.builder.buildkit.frontend;

import io.skep.builder.buildkit.progress.StatusFeed;
import io.skep.builder.buildkit.session.ClientSession;
import io.skep.builder.buildkit.session.FileReceiver;
import io.skep.builder.buildkit.session.SshAgentSocket;
import io.skep.builder.context.BuildContext;
import io.skep.builder.context.ContextFiles;
import io.skep.builder.context.RemoteFetcher;
import io.skep.builder.dockerfile.IgnoreFile;
import io.skep.builder.plan.BuildPlan;
import io.skep.builder.plan.BuildStep;
import io.skep.common.EngineException;
import io.skep.engine.workspace.BuildWorkspace;
import io.skep.engine.workspace.LocalSourceCopy;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The build context of a BuildKit session: the client's Dockerfile, secrets and directories. Only the paths that a step
 * needs are transferred.
 *
 * <p>A copy of each directory is cached, so the next build transfers only the changes.
 */
public final class SessionContext implements BuildContext, AutoCloseable {
    private static final String STANDARD_INPUT = "http://buildkit-session/";
    private static final String CONTEXT = "context";

    /** The context from the client's standard input, kept for remote builds because the client sends it only once. */
    public static final String INPUT = "input";

    private final SessionSupplier client;
    private final StatusFeed feed;
    private final BuildWorkspace workspace;
    private final RemoteFetcher remote;

    /** The context URL; empty for a client directory. */
    private final String address;

    private final boolean keepsGit;
    private final boolean allowsSsh;

    private final Map<String, Path> directories = new HashMap<>();
    private final List<BuildWorkspace.CacheDirectory> kept = new ArrayList<>();
    private final Map<Path, String> versions = new ConcurrentHashMap<>();
    private List<String> ignored = List.of();

    /** The error of a failed context transfer, kept so that later steps do not retry it. */
    private @Nullable IOException failure;

    private volatile List<BuildPlan> plans = List.of();

    /** Supplies the client's session. */
    @FunctionalInterface
    public interface SessionSupplier {
        ClientSession session() throws IOException, InterruptedException;
    }

    public SessionContext(SessionSupplier client, StatusFeed feed, BuildWorkspace workspace, FrontendOptions options) {
        this.keepsGit = options.isEnabled("BUILDKIT_CONTEXT_KEEP_GIT_DIR");
        this.allowsSsh = !options.options().containsKey(FrontendOptions.NO_SSH);
        this.client = client;
        this.feed = feed;
        this.workspace = workspace;
        this.address = options.get(CONTEXT);
        this.remote = new RemoteFetcher(workspace, this);
    }

    /**
     * Reads the Dockerfile.
     *
     * @param place the name of the client directory that contains it; empty if it is in the context
     */
    public String readDockerfile(String place, String name) throws Exception {
        if (!address.isEmpty()) {
            directories.put(CONTEXT, fetch(name));
        }
        Path directory = directories.get(CONTEXT);
        if (directory == null || !place.isEmpty()) {
            directory = workspace.directory().resolve("dockerfile");
            client.session()
                    .receive(
                            place.isEmpty() ? "dockerfile" : place,
                            Map.of("followpaths", List.of(name, name + ".dockerignore", "dockerfile")),
                            directory,
                            Optional.empty());
        }
        Optional<String> text = ContextFiles.text(directory, name);
        if (text.isEmpty() && name.equals("Dockerfile")) {
            text = ContextFiles.text(directory, "dockerfile");
        }
        if (text.isEmpty()) {
            throw EngineException.invalid("failed to read dockerfile: open " + name + ": no such file or directory");
        }
        if (address.isEmpty()) {
            Optional<String> own = ContextFiles.text(directory, name + ".dockerignore");
            ignored = own.isPresent() ? IgnoreFile.patterns(own.get()) : ignorePatterns(CONTEXT);
        }
        return text.get();
    }

    /** Returns the context's .dockerignore patterns. */
    public List<String> ignorePatterns() {
        return ignored;
    }

    private List<String> ignorePatterns(String place) throws IOException, InterruptedException {
        Path directory = Files.createTempDirectory(workspace.directory(), "ignore");
        client.session().receive(place, Map.of("followpaths", List.of(".dockerignore")), directory, Optional.empty());
        return ContextFiles.text(directory, ".dockerignore")
                .map(IgnoreFile::patterns)
                .orElse(List.of());
    }

    private Path fetch(String dockerfile) throws Exception {
        if (address.startsWith(STANDARD_INPUT)) {
            Path input = workspace.directory().resolve(INPUT);
            client.session().receiveUpload(address.substring(STANDARD_INPUT.length()), input);
            Path file = Files.createLink(workspace.directory().resolve("unpacking"), input);
            return remote.extractContext(file, dockerfile);
        }
        return feed.runAsVertex(
                "[internal] load remote build context", () -> remote.fetchContext(address, dockerfile, keepsGit));
    }

    /**
     * Sets the plans that determine which paths are transferred.
     *
     * @param alone whether no part of the build runs on another node
     */
    public void setPlans(List<BuildPlan> all, boolean alone) throws IOException {
        plans = all;
        if (alone) {
            Files.deleteIfExists(workspace.directory().resolve(INPUT));
        }
    }

    @Override
    public Optional<Closeable> forwardSshAgent(String id, Path socket) throws IOException {
        try {
            ClientSession session = client.session();
            return session.hasSshAgent(id) ? Optional.of(new SshAgentSocket(session, id, socket)) : Optional.empty();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("build canceled", e);
        }
    }

    @Override
    public boolean allowsSsh() {
        return allowsSsh;
    }

    @Override
    public Optional<byte[]> secret(String id) throws IOException {
        try {
            return client.session().secret(id);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("build canceled", e);
        }
    }

    @Override
    public synchronized Path directory() throws IOException, InterruptedException {
        if (failure != null) {
            throw failure;
        }
        try {
            Path known = directories.get(CONTEXT);
            return known == null ? receive("[internal] load build context", CONTEXT, ignored, null) : known;
        } catch (IOException e) {
            failure = e;
            throw e;
        }
    }

    @Override
    public synchronized Path directory(BuildStep.NamedContext files, String name)
            throws IOException, InterruptedException {
        Path known = directories.get(name);
        return known == null ? receive(files.label().title(), name, ignorePatterns(name), files) : known;
    }

    @Override
    public Optional<String> version(Path directory) {
        return Optional.ofNullable(versions.get(directory));
    }

    private Path receive(String title, String place, List<String> excluded, BuildStep.@Nullable NamedContext files)
            throws IOException, InterruptedException {
        List<String> needed = plans.isEmpty()
                ? List.of("")
                : plans.stream()
                        .flatMap(each -> each.requiredPaths(files).stream())
                        .distinct()
                        .sorted()
                        .toList();
        Map<String, List<String>> patterns = new LinkedHashMap<>();
        patterns.put("exclude-patterns", excluded);
        if (!needed.contains("")) {
            patterns.put("followpaths", needed);
        }
        ClientSession session = client.session();
        Optional<LocalSourceCopy> copy = session.sharedKey().isEmpty()
                ? Optional.empty()
                : Optional.of(workspace.localSourceCopy(
                        place, String.join("\0", session.sharedKey(), place, patterns.toString())));
        copy.ifPresent(kept::add);
        Path directory =
                copy.isPresent() ? copy.get().path() : Files.createTempDirectory(workspace.directory(), CONTEXT);
        try {
            feed.runAsVertex(title, () -> {
                FileReceiver.Received received =
                        session.receive(place, patterns, directory, copy.flatMap(LocalSourceCopy::previousState));
                copy.ifPresent(each -> each.recordState(received.state()));
                versions.put(directory, received.state().version());
                feed.reportStatus(title, "transferring " + place + ":", received.bytes());
                return received;
            });
        } catch (IOException | InterruptedException | RuntimeException e) {
            throw e;
        } catch (Exception e) {
            throw new IOException(String.valueOf(e.getMessage()), e);
        }
        directories.put(place, directory);
        return directory;
    }

    /** Releases the cached directories for other builds. */
    @Override
    public synchronized void close() throws IOException {
        for (BuildWorkspace.CacheDirectory each : kept) {
            each.close();
        }
        kept.clear();
    }
}
