package io.skep.api.engine;

import com.google.protobuf.ByteString;
import io.skep.api.http.Call;
import io.skep.api.http.DuplexStream;
import io.skep.api.http.Filters;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.http.Router.InputMode;
import io.skep.api.http.TimeParameters;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.stack.DirectoryBuildRequest;
import io.skep.apitypes.stack.StackRoutes;
import io.skep.builder.BuildCacheFilter;
import io.skep.builder.ClassicBuild;
import io.skep.builder.buildkit.BuildKitServer;
import io.skep.builder.buildkit.DirectoryBuild;
import io.skep.builder.buildkit.remote.BuildNodes;
import io.skep.builder.buildkit.session.ByteStream;
import io.skep.builder.buildkit.session.DirectorySession;
import io.skep.builder.plan.BuildException;
import io.skep.builder.plan.BuildRequest;
import io.skep.buildkit.auth.CredentialsResponse;
import io.skep.common.EngineException;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.Resources;
import io.skep.engine.record.Ulimit;
import io.skep.engine.workspace.BuildWorkspace;
import io.skep.image.ImageProgress;
import io.skep.image.oci.OciPlatform;
import io.skep.image.oci.Reference;
import io.skep.operations.EngineProvider;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Base64;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Image build endpoints, for the classic builder and for BuildKit clients. */
public final class BuildEndpoints {
    private static final String DOCKER_HUB = "docker.io";
    private static final String DOCKER_HUB_LOGIN = "https://index.docker.io/v1/";

    private static final String SESSION_ID = "X-Docker-Expose-Session-Uuid";
    private static final String SHARED_KEY = "X-Docker-Expose-Session-Sharedkey";
    private static final String STREAM = "application/vnd.docker.raw-stream";

    private final EngineProvider engineProvider;
    private final @Nullable BuildNodes buildNodes;

    /** Created on first use. */
    private @Nullable BuildKitServer buildKit;

    /** @param buildNodes nodes that build for other platforms; null for builds forwarded by a manager */
    public BuildEndpoints(EngineProvider engineProvider, @Nullable BuildNodes buildNodes) {
        this.engineProvider = engineProvider;
        this.buildNodes = buildNodes;
    }

    public void addTo(Router router) {
        router.addStreamed("POST", "/build", this::build);
        router.add("POST", "/build/prune", this::prune);
        router.add(StackRoutes.BUILD, InputMode.WHOLE, call -> buildDirectories(call.body()));
        addBuildKitEndpoints(router);
    }

    public void addBuildKitEndpoints(Router router) {
        router.addHijacking("POST", "/grpc", this::control);
        router.addHijacking("POST", "/session", this::session);
    }

    private Reply prune(Call call) {
        Filters filters = call.filters("until", "id", "type", "description");
        // The values of one filter are alternatives; different filters must all match.
        Predicate<BuildWorkspace.CacheRecord> matching = entry ->
                (filters.get("id").isEmpty() || filters.get("id").stream().anyMatch(entry.id()::contains))
                        && filters.matchesExactly("type", entry.type())
                        && filters.matchesExactly("description", entry.description());
        BuildCacheFilter.Limits limits = new BuildCacheFilter.Limits(
                Math.max(number(call, "keep-storage"), number(call, "reserved-space")),
                number(call, "max-used-space"),
                number(call, "min-free-space"));
        Set<String> until = filters.get("until");
        Instant now = Instant.now();
        Instant before = until.isEmpty()
                ? Instant.MAX
                : TimeParameters.parseTimeOrDuration("until", until.iterator().next(), now);
        List<BuildWorkspace.CacheRecord> pruned =
                new BuildCacheFilter(List.of(), before).prune(engineProvider.engine(), limits, matching);
        return Reply.json(JsonOut.object(out -> {
            out.tree(
                    "CachesDeleted",
                    pruned.stream().map(BuildWorkspace.CacheRecord::id).toList());
            out.number(
                    "SpaceReclaimed",
                    pruned.stream()
                            .mapToLong(BuildWorkspace.CacheRecord::sizeBytes)
                            .sum());
        }));
    }

    private synchronized BuildKitServer buildKit() throws IOException {
        BuildKitServer known = buildKit;
        if (known == null) {
            known = new BuildKitServer(engineProvider.engine(), buildNodes);
            buildKit = known;
        }
        return known;
    }

    private static void requireHttp2(Call call, int status) {
        String protocol = call.header("Upgrade");
        if (protocol == null || !protocol.equalsIgnoreCase("h2c")) {
            throw new ApiException(
                    status,
                    protocol == null ? "no upgrade proto in request" : "protocol " + protocol + " not supported");
        }
    }

    /** Serves a BuildKit control connection, on which the client calls the builder. */
    private Reply control(Call call) {
        requireHttp2(call, 500);
        engineProvider.engine();
        return new Reply.Hijacked(stream -> {
            stream.begin(STREAM);
            buildKit().serve(bytes(stream));
        });
    }

    /** Serves a BuildKit session connection, on which the builder calls the client. */
    private Reply session(Call call) {
        requireHttp2(call, 400);
        String id = call.header(SESSION_ID);
        if (id == null || id.isEmpty()) {
            throw new ApiException(400, "missing header " + SESSION_ID);
        }
        String sharedKey = call.header(SHARED_KEY);
        engineProvider.engine();
        return new Reply.Hijacked(stream -> {
            stream.begin(STREAM);
            CountDownLatch gone = new CountDownLatch(1);
            stream.onEnd(gone::countDown);
            try (BuildKitServer.SessionRegistration _ =
                    buildKit().registerSession(id, sharedKey == null ? "" : sharedKey, bytes(stream))) {
                gone.await();
            }
        });
    }

    private static ByteStream bytes(DuplexStream stream) {
        return new ByteStream() {
            @Override
            public byte @Nullable [] read() throws IOException, InterruptedException {
                return stream.read();
            }

            @Override
            public void write(byte[] bytes) throws IOException, InterruptedException {
                stream.write(bytes);
            }
        };
    }

    private Reply build(Call call) throws InterruptedException {
        rejectUnsupportedOptions(call);
        ClassicBuild.Request request = new ClassicBuild.Request(
                call.query().getOrDefault("t", List.of()).stream()
                        .filter(name -> !name.isEmpty())
                        .toList(),
                call.query("remote"),
                call.query("dockerfile").isEmpty() ? "Dockerfile" : call.query("dockerfile"),
                new BuildRequest(
                        call.query("target"),
                        object(call, "buildargs"),
                        labels(call),
                        call.query("platform"),
                        OciPlatform.host().toString(),
                        Map.of()),
                !call.flag("nocache"),
                call.flag("pull"),
                call.flag("q"),
                host(call),
                texts(call, "cachefrom"),
                credentials(call));
        try {
            return ProgressReply.of(
                    progress -> ClassicBuild.run(engineProvider.engine(), request, call.input(), progress));
        } catch (BuildException e) {
            // No progress has been sent yet, so the request itself is invalid.
            throw new ApiException(400, e.message());
        }
    }

    /** Builds from this node's directories, which an administrator could also mount into a container. */
    private Reply buildDirectories(DirectoryBuildRequest body) throws InterruptedException {
        if (body.name().isEmpty()) {
            throw new ApiException(400, "missing Name: expected the image to push");
        }
        Map<String, Path> directories = new HashMap<>();
        body.directories().forEach((name, path) -> {
            if (!path.startsWith("/") || path.contains("\0")) {
                throw new ApiException(400, "invalid directory \"" + name + "\": expected an absolute path");
            }
            directories.put(name, Path.of(path));
        });
        Map<String, ByteString> secrets = new HashMap<>();
        body.secrets().forEach(secret -> secrets.put(secret.id(), secret.data()));
        Map<String, CredentialsResponse> logins = new HashMap<>();
        for (DirectoryBuildRequest.Login login : body.logins()) {
            logins.put(
                    login.host(),
                    CredentialsResponse.newBuilder()
                            .setUsername(login.username())
                            .setSecret(login.secret())
                            .build());
        }
        DirectoryBuild build = new DirectoryBuild(
                body.name(),
                body.options(),
                body.dockerfile(),
                body.ignoreFile(),
                new DirectorySession(directories, secrets, logins));
        BuildKitServer server;
        try {
            server = buildKit();
        } catch (IOException e) {
            throw EngineException.internal("failed to start the builder: " + e.getMessage(), e);
        }
        return ProgressReply.of(progress -> progress.accept(new ImageProgress.Built(
                server.build(build, line -> progress.accept(new ImageProgress.Output(line + "\n"))))));
    }

    /** Rejects unsupported options instead of ignoring them. */
    private static void rejectUnsupportedOptions(Call call) {
        String version = call.query("version");
        if (version.equals("2")) {
            throw new ApiException(501, "BuildKit builds through POST /build are not supported; omit version=2");
        }
        if (!version.isEmpty() && !version.equals("1")) {
            throw new ApiException(400, "invalid version " + version);
        }
        if (call.flag("squash")) {
            throw new ApiException(400, "squash is only supported with experimental mode");
        }
        if (!call.query("securityopt").isEmpty()) {
            throw new ApiException(
                    400, "The daemon on this platform does not support setting security options on build");
        }
    }

    private static List<String> texts(Call call, String name) {
        String text = call.query(name);
        return text.isEmpty() || text.equals("null")
                ? List.of()
                : JsonIn.parse(("{\"texts\":" + text + "}").getBytes(StandardCharsets.UTF_8))
                        .texts("texts");
    }

    private static Map<String, @Nullable String> object(Call call, String name) {
        Map<String, @Nullable String> texts = new LinkedHashMap<>();
        if (!call.query(name).isEmpty()) {
            JsonIn.parse(call.query(name).getBytes(StandardCharsets.UTF_8))
                    .fields()
                    .forEach((key, value) -> texts.put(key, value == null ? null : value.toString()));
        }
        return texts;
    }

    private static Map<String, String> labels(Call call) {
        Map<String, String> labels = new LinkedHashMap<>();
        object(call, "labels").forEach((name, value) -> labels.put(name, value == null ? "" : value));
        return labels;
    }

    private static HostConfig host(Call call) {
        Resources.Builder resources = Resources.newBuilder()
                .setMemory(number(call, "memory"))
                .setMemorySwap(number(call, "memswap"))
                .setCpuShares(number(call, "cpushares"))
                .setCpuPeriod(number(call, "cpuperiod"))
                .setCpuQuota(number(call, "cpuquota"))
                .setCpusetCpus(call.query("cpusetcpus"))
                .setCpusetMems(call.query("cpusetmems"))
                .setCgroupParent(call.query("cgroupparent"));
        if (!call.query("ulimits").isEmpty()) {
            JsonIn.parse(("{\"Ulimits\":" + call.query("ulimits") + "}").getBytes(StandardCharsets.UTF_8))
                    .objects("Ulimits")
                    .forEach(limit -> resources.addUlimits(Ulimit.newBuilder()
                            .setName(limit.text("Name"))
                            .setSoft(limit.number("Soft"))
                            .setHard(limit.number("Hard"))));
        }
        return HostConfig.newBuilder()
                .setResources(resources)
                .setNetworkMode(call.query("networkmode"))
                .addAllExtraHosts(call.query().getOrDefault("extrahosts", List.of()))
                .setShmSize(number(call, "shmsize"))
                .build();
    }

    private static long number(Call call, String name) {
        String text = call.query(name);
        try {
            return text.isEmpty() ? 0 : Long.parseLong(text);
        } catch (NumberFormatException e) {
            throw new ApiException(400, "invalid " + name + ": " + text);
        }
    }

    /** Returns a function that selects an image's registry credentials from the X-Registry-Config header. */
    private static UnaryOperator<String> credentials(Call call) {
        String header = call.header("X-Registry-Config");
        if (header == null || header.isEmpty()) {
            return image -> "";
        }
        JsonIn all;
        try {
            all = JsonIn.parse(Base64.getUrlDecoder().decode(header.replace("=", "")));
        } catch (IllegalArgumentException e) {
            throw new ApiException(400, "invalid X-Registry-Config header: " + e.getMessage());
        }
        return image -> {
            String host = Reference.parse(image).domain();
            String name = host.equals(DOCKER_HUB) && all.has(DOCKER_HUB_LOGIN) ? DOCKER_HUB_LOGIN : host;
            return all.has(name)
                    ? Base64.getUrlEncoder()
                            .encodeToString(JsonOut.object(out -> all.object(name)
                                    .fields()
                                    .forEach((key, value) -> out.text(key, Objects.toString(value, "")))))
                    : "";
        };
    }
}
