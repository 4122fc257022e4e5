package io.skep.build.kit;

import com.google.protobuf.ByteString;
import io.grpc.StatusRuntimeException;
import io.skep.build.BaseImage;
import io.skep.build.BaseImages;
import io.skep.build.BuildException;
import io.skep.build.BuildRequest;
import io.skep.build.Builder;
import io.skep.build.Emulation;
import io.skep.build.EngineImages;
import io.skep.build.Plan;
import io.skep.build.PlanCheck;
import io.skep.build.Planner;
import io.skep.build.SharedSteps;
import io.skep.build.dockerfile.Check;
import io.skep.build.dockerfile.Dockerfile;
import io.skep.build.dockerfile.DockerfileException;
import io.skep.build.dockerfile.Lines;
import io.skep.build.dockerfile.Warnings;
import io.skep.buildkit.auth.CredentialsResponse;
import io.skep.buildkit.control.SolveRequest;
import io.skep.common.EngineException;
import io.skep.engine.Engine;
import io.skep.engine.Workbench;
import io.skep.image.oci.Json;
import io.skep.image.oci.Platform;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionService;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadFactory;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One build of a BuildKit client. It has two phases: the Dockerfile is read and planned, and the build runs once the
 * client has accepted the result.
 */
final class KitBuild implements Exports.Build {

    private static final String HUB_LOGIN = "https://index.docker.io/v1/";

    private static final Logger LOG = LoggerFactory.getLogger(KitBuild.class);

    private final Engine engine;
    private final @Nullable BoardBuilds boards;
    private final SolveRequest request;
    private final CompletableFuture<ClientSession> session;
    private final StatusFeed feed = new StatusFeed();
    private final Instant started = Instant.now();

    /** The exporter response for the client, or the build's failure. */
    private final CompletableFuture<Map<String, String>> result = new CompletableFuture<>();

    private KitOptions options = new KitOptions(Map.of());
    private String dockerfileText = "";
    private Exports exports = new Exports(List.of(), false, false);
    private Caches caches = new Caches("", List.of());
    private @Nullable Workbench bench;
    private @Nullable ClientFiles files;
    private Builder.@Nullable BaseTrees trees;
    private List<Part> parts = List.of();
    private Optional<Provenance.Request> attestation = Optional.empty();
    private Function<BaseImage, Optional<String>> manifestDigests = _ -> Optional.empty();

    /** One for each part, once the steps are done. */
    private List<Builder.Built> made = List.of();

    private volatile @Nullable Thread worker;
    private volatile boolean canceled;

    /**
     * The work for one platform.
     *
     * @param plan null if another node plans the build itself
     * @param boards the candidate nodes; empty if this node builds it
     */
    private record Part(String platform, @Nullable Plan plan, List<Boards.Board> boards) {}

    /** @param boards runs builds for other platforms; null if the caller is another node rather than a user */
    KitBuild(
            Engine engine,
            @Nullable BoardBuilds boards,
            SolveRequest request,
            CompletableFuture<ClientSession> session) {
        this.engine = engine;
        this.boards = boards;
        this.request = request;
        this.session = session;
    }

    StatusFeed feed() {
        return feed;
    }

    CompletableFuture<Map<String, String>> result() {
        return result;
    }

    /**
     * Reads the Dockerfile and finds out what is to be done; returns what the client asks of it instead, if it does.
     */
    synchronized Map<String, ByteString> prepare(KitOptions asked, LinkedBuilds linked) {
        options = boards == null ? asked : asked.allowing(request.getEntitlementsList());
        return working(() -> {
            options = options.dated(request.getExportersList());
            exports = new Exports(
                    request.getExportersList(),
                    boards == null,
                    boards != null && options.isOn("BUILDKIT_MULTI_PLATFORM"));
            caches =
                    new Caches(options.text("cache-imports"), request.getCache().getExportsList());
            options.requireKnown();
            attestation = Provenance.Request.of(options);
            Workbench begun = engine.workbench();
            bench = begun;
            ClientFiles given = new ClientFiles(
                    this::session, feed, begun, options.text("context"), options.isOn("BUILDKIT_CONTEXT_KEEP_GIT_DIR"));
            files = given;
            dockerfileText = feed.during(
                    definitionTitle(), () -> given.dockerfile(options.text("dockerfilekey"), options.dockerfileName()));
            EngineImages found = new EngineImages(
                    engine.images(), options.text("image-resolve-mode").equals("pull"), this::login, told -> {});
            OciLayouts layouts = new OciLayouts(this::session, begun);
            trees = image -> layouts.tree(image).or(() -> linked.tree(image)).orElseGet(() -> found.tree(image, begun));
            manifestDigests = image -> found.manifestDigest(image).or(() -> layouts.manifestDigest(image));
            BaseImages bases = (name, platform) -> {
                if (name.startsWith(Planner.LINKED)) {
                    return linked.find(name.substring(Planner.LINKED.length()), platform, begun);
                }
                return name.startsWith(Planner.OCI_LAYOUT) ? layouts.find(name, platform) : load(found, name, platform);
            };
            if (options.isCheck()) {
                return CheckResult.of(dockerfileText, options, bases, given.ignored());
            }
            planAll(bases, given.ignored());
            return Map.of();
        });
    }

    private String definitionTitle() {
        return "[internal] load build definition from " + options.dockerfileName();
    }

    /** Runs work that a cancellation interrupts, and converts failures to gRPC errors for the client. */
    private <T> T working(StatusFeed.Work<T> work) {
        worker = Thread.currentThread();
        try {
            if (canceled || result.isDone()) {
                throw new InterruptedException();
            }
            return work.make();
        } catch (Exception e) {
            throw canceled ? Failures.of(Failures.CANCELED) : failure(e);
        } finally {
            worker = null;
        }
    }

    private StatusRuntimeException failure(Exception cause) {
        return switch (cause) {
            case DockerfileException e -> failure(new BuildException(e.text(), e.lines()));
            case BuildException e -> Failures.of(e, options.dockerfileName(), dockerfileText);
            case EngineException e -> Failures.of(e.text());
            case InterruptedException _ -> Failures.of(Failures.CANCELED);
            // Already converted by a remote or linked build.
            case StatusRuntimeException e -> e;
            default -> Failures.of(String.valueOf(cause.getMessage()));
        };
    }

    private void planAll(BaseImages bases, List<String> ignored) throws InterruptedException {
        Dockerfile file = Dockerfile.parse(dockerfileText);
        List<String> platforms = options.platforms();
        if (platforms.size() > 1 || options.isOn("BUILDKIT_MULTI_PLATFORM")) {
            exports.requireRoomForSeveral();
        }
        Warnings warnings = new Warnings(options.checkSettings(file));
        Check.text(file, warnings);
        PlanCheck check = new PlanCheck(warnings, ignored);
        List<Part> planned = new ArrayList<>();
        try {
            for (String each : platforms) {
                planned.add(plan(file, each, bases, platforms.size() == 1 ? "" : each + " ", check));
            }
        } finally {
            warnings.all().forEach(each -> feed.warn(definitionTitle(), each));
        }
        if (!warnings.violations().isEmpty()) {
            throw Failures.of("lint violation found for rules: " + String.join(", ", warnings.violations()));
        }
        parts = planned;
    }

    private Part plan(Dockerfile file, String platform, BaseImages bases, String titles, PlanCheck check)
            throws InterruptedException {
        BuildRequest wanted = options.request(platform);
        List<Boards.Board> able = boards == null ? List.of() : boards.able(file, wanted);
        if (!able.isEmpty()) {
            return new Part(platform, null, able);
        }
        Plan plan = Planner.plan(file, wanted, bases, titles, check);
        options.requireAllowed(plan);
        if (boards != null) {
            // Images may bring programs of their own.
            able = boards.able(plan.programs().keySet());
            if (able.isEmpty()) {
                Emulation.require(plan, "no other build node supports it: add such a node to the cluster");
            }
        }
        return new Part(platform, plan, able);
    }

    private BaseImage load(EngineImages found, String name, String platform) throws InterruptedException {
        String shown = Reference.parse(name).orLatest().canonical();
        try {
            return feed.during("[internal] load metadata for " + shown, () -> found.find(name, platform));
        } catch (InterruptedException | RuntimeException e) {
            throw e;
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }

    @Override
    public ClientSession session() throws IOException, InterruptedException {
        return KitSessions.await(session, request.getSession());
    }

    /** As X-Registry-Auth has it. */
    @Override
    public String login(String image) {
        String domain = Reference.parse(image).domain();
        ClientSession now = session.getNow(null);
        if (now == null) {
            return "";
        }
        CredentialsResponse answer = now.credentials(domain.equals(Reference.DEFAULT_DOMAIN) ? HUB_LOGIN : domain);
        if (answer.getSecret().isEmpty()) {
            return "";
        }
        Map<String, Object> login = answer.getUsername().isEmpty()
                ? Map.of("identitytoken", answer.getSecret())
                : Map.of("username", answer.getUsername(), "password", answer.getSecret());
        return Base64.getUrlEncoder().encodeToString(Json.write(login));
    }

    /** Runs the planned build and completes the result. */
    synchronized void build() {
        try {
            end(parts.isEmpty() ? Map.of() : working(this::export), null);
        } catch (StatusRuntimeException e) {
            end(Map.of(), e);
        } finally {
            if (!result.isDone()) {
                end(Map.of(), Failures.of("build failed with an internal error: see the daemon log"));
            }
        }
    }

    private Map<String, String> export() throws Exception {
        Workbench begun = Objects.requireNonNull(bench);
        List<Builder.Built> all = make();
        all.forEach(caches::mark);
        Provenance.Invocation invocation =
                new Provenance.Invocation(request.getRef(), options, dockerfileText, started, Instant.now());
        List<Exports.Result> results = new ArrayList<>();
        for (int i = 0; i < all.size(); i++) {
            Plan plan = parts.get(i).plan();
            results.add(new Exports.Result(
                    all.get(i), attestation.map(each -> new Provenance(each, invocation, plan, manifestDigests))));
        }
        Map<String, String> answer = new LinkedHashMap<>(exports.make(results, begun, engine.images(), this, feed));
        answer.putAll(caches.write(Builder.Built.together(all), begun, engine.images(), this, feed));
        return answer;
    }

    /** Runs the steps early for a linked build, whose workspace then holds the files. */
    synchronized Builder.Built lend(String platform, Workbench other) {

        for (int i = 0; i < parts.size(); i++) {
            String own = parts.get(i).platform();
            if (parts.size() == 1
                    || own.equals(platform.isEmpty() ? Platform.host().toString() : platform)) {
                Builder.Built built = working(this::make).get(i);
                other.hold(built.files());
                return new Builder.Built(new LinkedHashMap<>(built.document()), built.files(), built.steps());
            }
        }
        throw new BuildException(
                "linked target is not built for " + platform + ": set the same platforms on both targets", Lines.NONE);
    }

    /** Does the steps, once. */
    private List<Builder.Built> make() throws Exception {
        if (!made.isEmpty()) {
            return made;
        }
        Workbench begun = Objects.requireNonNull(bench);
        ClientFiles given = Objects.requireNonNull(files);
        Builder.BaseTrees bases = Objects.requireNonNull(trees);
        List<Plan> own = parts.stream()
                .filter(each -> each.boards().isEmpty())
                .flatMap(each -> Optional.ofNullable(each.plan()).stream())
                .toList();
        given.plan(own, own.size() == parts.size());
        try (SharedSteps steps = caches.read(engine.images(), this, feed)) {
            Builder.Settings settings = new Builder.Settings(
                    options::usesCache, options.host(), options.request("").date(), steps, caches.takesAll());
            made = makeAll(
                    parts,
                    plan -> new Builder(begun, bases, given, settings, feed, InstantSource.system()).build(plan),
                    begun);
        }
        return made;
    }

    /** Runs a plan on this node. */
    @FunctionalInterface
    private interface Here {
        Builder.Built build(Plan plan) throws InterruptedException;
    }

    /** Builds the local platforms sequentially, in parallel with the remote ones. */
    private List<Builder.Built> makeAll(List<Part> all, Here here, Workbench begun) throws Exception {
        // The hash of a plan would walk each stage once for every way that leads to it.
        Map<Part, Builder.Built> built = Collections.synchronizedMap(new IdentityHashMap<>());
        ThreadFactory threads = Thread.ofVirtual().name("build-part-", 0).factory();
        try (ExecutorService workers = Executors.newThreadPerTaskExecutor(threads)) {
            CompletionService<Boolean> works = new ExecutorCompletionService<>(workers);
            int count = 1;
            for (Part part : all) {
                BoardBuilds others = boards;
                if (others != null && !part.boards().isEmpty()) {
                    count++;
                    works.submit(() -> {
                        built.put(
                                part,
                                others.build(
                                        part.boards(), part.platform(), options.options(), session(), begun, feed));
                        return true;
                    });
                }
            }
            works.submit(() -> {
                for (Part part : all) {
                    Plan plan = part.plan();
                    if (part.boards().isEmpty() && plan != null) {
                        built.put(part, here.build(plan));
                    }
                }
                return true;
            });
            try {
                for (; count > 0; count--) {
                    var _ = works.take().get();
                }
            } catch (ExecutionException e) {
                throw e.getCause() instanceof Exception cause ? cause : e;
            } finally {
                // The first failure cancels the others.
                workers.shutdownNow();
            }
        }
        return all.stream().map(built::get).toList();
    }

    /** Finishes the build. Its resources are released before the client is notified. */
    synchronized void end(Map<String, String> answer, @Nullable StatusRuntimeException failure) {
        Workbench begun = bench;
        bench = null;
        ClientFiles given = files;
        files = null;
        try (begun) {
            if (given != null) {
                given.close();
            }
        } catch (IOException | EngineException | StatusRuntimeException e) {
            // For example on a full disk. The client must still be notified.
            LOG.warn("build: failed to clean up, will retry at the next daemon start: {}", e.getMessage());
        }

        if (failure == null) {
            result.complete(answer);
        } else {
            result.completeExceptionally(failure);
        }
        // Last, so that subscribers find the build in the history.
        feed.end();
    }

    /** Gives the build up; returns at once. */
    void cancel() {
        canceled = true;
        Thread working = worker;
        if (working != null) {
            working.interrupt();
        }
        Thread.ofVirtual().name("build-cancel").start(() -> end(Map.of(), Failures.of(Failures.CANCELED)));
    }
}
