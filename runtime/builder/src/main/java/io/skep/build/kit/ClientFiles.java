package io.skep.build.kit;

import io.skep.build.Context;
import io.skep.build.ContextFiles;
import io.skep.build.Plan;
import io.skep.build.RemoteFiles;
import io.skep.build.Step;
import io.skep.build.dockerfile.IgnoreFile;
import io.skep.common.EngineException;
import io.skep.engine.FolderCopy;
import io.skep.engine.Workbench;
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
final class ClientFiles implements Context, AutoCloseable {
    private static final String STANDARD_INPUT = "http://buildkit-session/";
    private static final String CONTEXT = "context";

    /** The context from the client's standard input, kept for remote builds because the client sends it only once. */
    static final String INPUT = "input";

    private final Client client;
    private final StatusFeed feed;
    private final Workbench bench;
    private final RemoteFiles remote;

    /** Where the context is fetched from; empty for a folder of the client's. */
    private final String address;

    private final boolean keepsGit;

    private final Map<String, Path> folders = new HashMap<>();
    private final List<Workbench.CacheFolder> kept = new ArrayList<>();
    private final Map<Path, String> versions = new ConcurrentHashMap<>();
    private List<String> ignored = List.of();

    /** Why the context did not come; it is not asked for again by each step. */
    private @Nullable IOException failure;

    private volatile List<Plan> plans = List.of();

    /** Supplies the client's session. */
    @FunctionalInterface
    interface Client {
        ClientSession session() throws IOException, InterruptedException;
    }

    /** @param address where the context is fetched from; empty for a folder of the client's */
    ClientFiles(Client client, StatusFeed feed, Workbench bench, String address, boolean keepsGit) {
        this.keepsGit = keepsGit;
        this.client = client;
        this.feed = feed;
        this.bench = bench;
        this.address = address;
        this.remote = new RemoteFiles(bench, this);
    }

    /**
     * Reads the Dockerfile.
     *
     * @param place folder of the client's that it is in; empty when it is in the context
     */
    String dockerfile(String place, String name) throws Exception {
        if (!address.isEmpty()) {
            folders.put(CONTEXT, fetch(name));
        }
        Path folder = folders.get(CONTEXT);
        if (folder == null || !place.isEmpty()) {
            folder = bench.folder().resolve("dockerfile");
            client.session()
                    .receive(
                            place.isEmpty() ? "dockerfile" : place,
                            Map.of("followpaths", List.of(name, name + ".dockerignore", "dockerfile")),
                            folder,
                            Optional.empty());
        }
        Optional<String> text = ContextFiles.text(folder, name);
        if (text.isEmpty() && name.equals("Dockerfile")) {
            text = ContextFiles.text(folder, "dockerfile");
        }
        if (text.isEmpty()) {
            throw EngineException.invalid("failed to read dockerfile: open " + name + ": no such file or directory");
        }
        if (address.isEmpty()) {
            Optional<String> own = ContextFiles.text(folder, name + ".dockerignore");
            ignored = own.isPresent() ? IgnoreFile.patterns(own.get()) : ignored(CONTEXT);
        }
        return text.get();
    }

    /** Returns the patterns of what is left out of the context. */
    List<String> ignored() {
        return ignored;
    }

    private List<String> ignored(String place) throws IOException, InterruptedException {
        Path folder = Files.createTempDirectory(bench.folder(), "ignore");
        client.session().receive(place, Map.of("followpaths", List.of(".dockerignore")), folder, Optional.empty());
        return ContextFiles.text(folder, ".dockerignore")
                .map(IgnoreFile::patterns)
                .orElse(List.of());
    }

    private Path fetch(String dockerfile) throws Exception {
        if (address.startsWith(STANDARD_INPUT)) {
            Path input = bench.folder().resolve(INPUT);
            client.session().upload(address.substring(STANDARD_INPUT.length()), input);
            Path file = Files.createLink(bench.folder().resolve("unpacking"), input);
            return remote.unpacked(file, dockerfile);
        }
        return feed.during("[internal] load remote build context", () -> remote.context(address, dockerfile, keepsGit));
    }

    /**
     * Says what will be needed.
     *
     * @param alone whether no part of the build runs on another node
     */
    void plan(List<Plan> all, boolean alone) throws IOException {
        plans = all;
        if (alone) {
            Files.deleteIfExists(bench.folder().resolve(INPUT));
        }
    }

    @Override
    public Optional<Closeable> agent(String id, Path socket) throws IOException {
        try {
            ClientSession session = client.session();
            return session.hasAgent(id) ? Optional.of(new AgentSocket(session, id, socket)) : Optional.empty();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("build canceled", e);
        }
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
    public synchronized Path folder() throws IOException, InterruptedException {
        if (failure != null) {
            throw failure;
        }
        try {
            Path known = folders.get(CONTEXT);
            return known == null ? receive("[internal] load build context", CONTEXT, ignored, null) : known;
        } catch (IOException e) {
            failure = e;
            throw e;
        }
    }

    @Override
    public synchronized Path folder(Step.Files files, String name) throws IOException, InterruptedException {
        Path known = folders.get(name);
        return known == null ? receive(files.label().title(), name, ignored(name), files) : known;
    }

    @Override
    public Optional<String> version(Path folder) {
        return Optional.ofNullable(versions.get(folder));
    }

    private Path receive(String title, String place, List<String> excluded, Step.@Nullable Files files)
            throws IOException, InterruptedException {
        List<String> needed = plans.isEmpty()
                ? List.of("")
                : plans.stream()
                        .flatMap(each -> each.paths(files).stream())
                        .distinct()
                        .sorted()
                        .toList();
        Map<String, List<String>> patterns = new LinkedHashMap<>();
        patterns.put("exclude-patterns", excluded);
        if (!needed.contains("")) {
            patterns.put("followpaths", needed);
        }
        ClientSession session = client.session();
        Optional<FolderCopy> copy = session.sharedKey().isEmpty()
                ? Optional.empty()
                : Optional.of(
                        bench.copyFolder(place, String.join("\0", session.sharedKey(), place, patterns.toString())));
        copy.ifPresent(kept::add);
        Path folder = copy.isPresent() ? copy.get().path() : Files.createTempDirectory(bench.folder(), CONTEXT);
        try {
            feed.during(title, () -> {
                FileReceiver.Received received =
                        session.receive(place, patterns, folder, copy.flatMap(FolderCopy::before));
                copy.ifPresent(each -> each.settle(received.state()));
                versions.put(folder, received.state().version());
                feed.done(title, "transferring " + place + ":", received.bytes());
                return received;
            });
        } catch (IOException | InterruptedException | RuntimeException e) {
            throw e;
        } catch (Exception e) {
            throw new IOException(String.valueOf(e.getMessage()), e);
        }
        folders.put(place, folder);
        return folder;
    }

    /** Lets other builds have the copies. */
    @Override
    public synchronized void close() throws IOException {
        for (Workbench.CacheFolder each : kept) {
            each.close();
        }
        kept.clear();
    }
}
