package io.skep.api.engine;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import io.skep.api.http.Call;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.ResponseStream;
import io.skep.api.http.Router;
import io.skep.api.http.StreamFrames;
import io.skep.api.http.TimeParameters;
import io.skep.api.json.ContainerJson;
import io.skep.api.json.ManifestDescriptorJson;
import io.skep.api.json.RecordJson;
import io.skep.apitypes.ApiException;
import io.skep.common.ApiVersion;
import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.common.container.OutputStreamKind;
import io.skep.engine.container.Container;
import io.skep.engine.container.ContainerAttachment;
import io.skep.engine.container.Containers;
import io.skep.engine.gate.UpdateWatch;
import io.skep.engine.log.LogLine;
import io.skep.engine.log.LogOptions;
import io.skep.engine.record.Config;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.Resources;
import io.skep.engine.record.RestartPolicy;
import io.skep.engine.record.UpdateContainer;
import io.skep.operations.EngineProvider;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/** Container lifecycle endpoints: create, start, inspect, attach, logs, stop and remove. */
public final class ContainerEndpoints {
    private static final String NOT_RUNNING = " is not running";

    private final EngineProvider engineProvider;

    public ContainerEndpoints(EngineProvider engineProvider) {
        this.engineProvider = engineProvider;
    }

    public void addTo(Router router, PinnedElsewhere pinned) {
        router.add("POST", "/containers/create", call -> create(call, pinned));
        router.add("POST", "/containers/prune", this::prune);
    }

    public void addPerContainerEndpoints(Router router) {
        router.add("GET", "/containers/{id}/json", this::inspect);
        router.add("GET", "/containers/{id}/logs", this::logs);
        router.add("POST", "/containers/{id}/start", this::start);
        router.add("POST", "/containers/{id}/stop", this::stop);
        router.add("POST", "/containers/{id}/restart", this::restart);
        router.add("POST", "/containers/{id}/kill", this::kill);
        router.add("POST", "/containers/{id}/pause", this::pause);
        router.add("POST", "/containers/{id}/unpause", this::unpause);
        router.add("POST", "/containers/{id}/rename", this::rename);
        router.add("POST", "/containers/{id}/update", this::update);
        router.add("POST", "/containers/{id}/resize", this::resize);
        router.add("POST", "/containers/{id}/wait", this::await);
        router.addHijacking("POST", "/containers/{id}/attach", call -> attach(call, true));
        router.addHijacking("GET", "/containers/{id}/attach/ws", this::attachWebSocket);
        // The name of a link has a slash in it.
        router.add("DELETE", "/containers/{id...}", this::remove);
    }

    private Container container(Call call) {
        StackPlaceholders.reject(call.path("id"));
        return engineProvider.containers().require(call.path("id"));
    }

    private Reply prune(Call call) throws InterruptedException {
        var wanted = call.filters("label", "label!", "until").prunePredicate();
        Containers.PruneReport pruned = engineProvider
                .containers()
                .prune(record -> wanted.test(record.getConfig().getLabelsMap(), record.getCreated()));
        return Reply.json(JsonOut.object(out -> {
            out.textsOrNull("ContainersDeleted", pruned.ids());
            out.number("SpaceReclaimed", pruned.bytes());
        }));
    }

    // ---- one container

    private Reply create(Call call, PinnedElsewhere pinned) {
        CreateContainer request = RecordJson.read(call, CreateContainer.getDefaultInstance());
        if (call.body().isEmpty() || request.getConfig().equals(Config.getDefaultInstance())) {
            throw new ApiException(400, "config cannot be empty in order to create a container");
        }
        HostConfig.Builder host = request.getHostConfig().toBuilder();
        if (call.version().before(1, 25)) {
            host.clearAutoRemove();
        }
        if (call.version().before(1, 40) && host.getIpcMode().isEmpty()) {
            host.setIpcMode("shareable");
        }
        if (call.version().before(1, 48)
                && host.getMountsList().stream()
                        .anyMatch(mount -> mount.getType().equals("image"))) {
            throw new ApiException(400, "Mount type \"Image\" needs API v1.48 or newer");
        }
        if (!call.version().hasLegacyFields()) {
            host.getResourcesBuilder().clearKernelMemoryTcp();
        }
        if (host.getResources().hasPidsLimit() && host.getResources().getPidsLimit() <= 0) {
            // An unset limit means unlimited.
            host.getResourcesBuilder().clearPidsLimit();
        }
        String platform = call.version().before(1, 41) ? "" : call.query("platform");
        Containers containers = engineProvider.containers();
        Optional<UpdateWatch.Substitute> substitute = containers.updates().creating(call.query("name"), request);
        Container created = containers.createFrom(
                substitute
                        .map(UpdateWatch.Substitute::imageId)
                        .orElse(request.getConfig().getImage()),
                call.query("name"),
                request.toBuilder().setHostConfig(host).build(),
                platform);
        containers.updates().created(created.record());
        List<String> warnings = new ArrayList<>(containers.unsupportedLimitWarnings(host.getResources()));
        substitute.ifPresent(kept -> warnings.add(kept.reason()));
        if (host.getNetworkMode().equals("host") && (host.getPortBindingsCount() > 0 || host.getPublishAllPorts())) {
            warnings.add("Published ports are discarded when using host network mode");
        }
        warnings.addAll(pinned.warnings(created.record()));
        warnings.addAll(deprecations(request.getConfig(), host.build(), call.version()));
        return Reply.json(201, JsonOut.object(out -> {
            out.text("Id", created.id());
            out.texts("Warnings", warnings);
        }));
    }

    private static List<String> deprecations(Config config, HostConfig host, ApiVersion version) {
        List<String> warnings = new ArrayList<>();
        // API 1.52 removed it, but docker-py sends it whatever version it negotiated.
        if (!version.hasLegacyFields() && !config.getMacAddress().isEmpty()) {
            warnings.add(
                    "The container-wide MacAddress field is deprecated; use endpoint-specific MAC address instead");
        }
        if (!version.before(1, 48)
                && !host.getVolumeDriver().isEmpty()
                && host.getMountsList().stream()
                        .anyMatch(mount -> mount.getType().equals("volume")
                                && mount.getVolumeOptions()
                                        .getDriverConfig()
                                        .getName()
                                        .isEmpty())) {
            warnings.add("WARNING: the container-wide volume-driver configuration is ignored for volumes specified via"
                    + " 'mount'. Use '--mount type=volume,volume-driver=...' instead");
        }
        List<String> unbound = host.getPortBindingsMap().entrySet().stream()
                .filter(port -> port.getValue().getBindingsCount() == 0)
                .map(Map.Entry::getKey)
                .sorted()
                .toList();
        if (!version.hasLegacyFields() && !unbound.isEmpty()) {
            warnings.add("Following container port(s) have an empty list of port-bindings: "
                    + String.join(", ", unbound) + ". Such bindings will be discarded in a future version.");
        }
        return warnings;
    }

    private Reply inspect(Call call) {
        Container container = container(call);
        ContainerJson.InspectDetails more = new ContainerJson.InspectDetails(
                engineProvider.containers().logFile(container),
                engineProvider.containers().networkFiles(container),
                container.appArmorProfile(),
                engineProvider.execs().activeIds(container),
                container.layerDirectories(),
                call.flag("size") ? container.size() : null);
        return Reply.json(JsonOut.object(out -> {
            ContainerJson.inspect(out, container.record(), more, call.version());
            new ManifestDescriptorJson(engineProvider.engine(), call.version()).write(out, container.record());
        }));
    }

    private Reply start(Call call) {
        container(call).start();
        return Reply.empty(204);
    }

    private Reply stop(Call call) throws InterruptedException {
        Container container = container(call);
        Duration timeout = timeout(call);
        engineProvider.containers().updates().stopping(container.record());
        container.recordStopRequest(signal(call));
        container.stop(signal(call), timeout);
        return Reply.empty(204);
    }

    private Reply restart(Call call) throws InterruptedException {
        container(call).restart(signal(call), timeout(call));
        return Reply.empty(204);
    }

    private static String signal(Call call) {
        return call.version().before(1, 42) ? "" : call.query("signal");
    }

    private static @Nullable Duration timeout(Call call) {
        return call.query("t").isEmpty() ? null : Duration.ofSeconds(ContainerList.number(call, "t", 0));
    }

    private Reply kill(Call call) throws InterruptedException {
        Container container = container(call);
        try {
            if (container.isStoppedBy(call.query("signal"))) {
                // Watchtower stops containers this way.
                engineProvider.containers().updates().stopping(container.record());
            }
            container.recordKillRequest(call.query("signal"));
            container.kill(call.query("signal"));
        } catch (EngineException e) {
            throw e.kind() == EngineException.Kind.CONFLICT && e.text().endsWith(NOT_RUNNING)
                    ? new ApiException(409, "cannot kill container: " + call.path("id") + ": " + e.text())
                    : e;
        }
        return Reply.empty(204);
    }

    private Reply pause(Call call) {
        container(call).pause();
        return Reply.empty(204);
    }

    private Reply unpause(Call call) {
        container(call).unpause();
        return Reply.empty(204);
    }

    private Reply rename(Call call) {
        engineProvider.containers().rename(container(call), call.query("name"));
        return Reply.empty(204);
    }

    private Reply update(Call call) {
        Container container = container(call);
        UpdateContainer request = RecordJson.read(call, UpdateContainer.getDefaultInstance());
        RestartPolicy policy = request.getRestartPolicy().getName().isEmpty() ? null : request.getRestartPolicy();
        HostConfig host = container.record().getHostConfig();
        if (policy != null && host.getAutoRemove() && !policy.getName().equals("no")) {
            throw new ApiException(
                    409, "Restart policy cannot be updated because AutoRemove is enabled for the container");
        }
        // Of the lists, only the I/O limits of devices can be updated. Scripts that name no version may send them
        // empty.
        boolean deviceLimits = call.version().explicit() && !call.version().before(1, 55);
        JsonIn body = call.json();
        Resources.Builder kept = host.getResources().toBuilder();
        Resources.Builder changed = request.getResources().toBuilder();
        for (FieldDescriptor field : Resources.getDescriptor().getFields()) {
            if (field.isRepeated()) {
                boolean replaced =
                        deviceLimits && field.getName().startsWith("blkio_") && body.has(field.getJsonName());
                (replaced ? kept : changed).clearField(field);
            }
        }
        if (!call.version().hasLegacyFields()) {
            changed.clearKernelMemoryTcp();
        }
        container.update(kept.mergeFrom(changed.build()).build(), policy);
        List<String> warnings = engineProvider.containers().unsupportedLimitWarnings(request.getResources());
        return Reply.json(JsonOut.object(out -> out.textsOrNull("Warnings", warnings)));
    }

    private Reply resize(Call call) {
        container(call).resize(terminalSize(call, "h"), terminalSize(call, "w"));
        return Reply.empty(200);
    }

    /** Parses a terminal's height or width from the query. */
    static int terminalSize(Call call, String name) {
        String what = name.equals("h") ? "height" : "width";
        try {
            int size = Integer.parseInt(call.query(name));
            if (size >= 0 && size <= 65535) {
                return size;
            }
        } catch (NumberFormatException e) {
            throw new ApiException(400, "invalid resize " + what + " \"" + call.query(name) + "\": invalid syntax");
        }
        throw new ApiException(400, "invalid resize " + what + " \"" + call.query(name) + "\": value out of range");
    }

    private Reply remove(Call call) throws InterruptedException {
        if (call.flag("link")) {
            engineProvider.containers().removeLink(call.path("id"));
        } else {
            Container container = container(call);
            if (call.flag("force")) {
                container.recordStopRequest("");
            }
            engineProvider.containers().remove(container, call.flag("force"), call.flag("v"));
        }
        return Reply.empty(204);
    }

    // ---- long-running requests

    private Reply await(Call call) throws InterruptedException {
        CompletableFuture<Integer> over = container(call).waitFor(call.query("condition"));
        if (call.version().before(1, 30)) {
            return Reply.json(exit(code(over)));
        }
        // The client starts the container once it has received the response headers.
        return new Reply.Streamed(200, "application/json", out -> {
            CompletableFuture<Integer> awaited = over.copy();
            out.onEnd(() -> awaited.cancel(false));
            try {
                out.write(exit(code(awaited)));
            } catch (CancellationException e) {
                throw new IOException("client disconnected", e);
            }
        });
    }

    private static int code(CompletableFuture<Integer> over) throws InterruptedException {
        try {
            return over.get();
        } catch (ExecutionException e) {
            throw new IllegalStateException(e);
        }
    }

    private static byte[] exit(int code) {
        ByteArrayOutputStream text = new ByteArrayOutputStream();
        text.writeBytes(JsonOut.object(out -> out.number("StatusCode", code)));
        text.write('\n');
        return text.toByteArray();
    }

    /** Attaches over WebSocket, for browsers. The output is not multiplexed: frames do not identify their stream. */
    private Reply attachWebSocket(Call call) {
        if (!Call.isWebSocket(call.headers())) {
            throw new ApiException(400, "not websocket protocol");
        }
        return attach(call, false);
    }

    /** @param framed whether to multiplex stdout and stderr; ignored for a container with a terminal */
    private Reply attach(Call call, boolean framed) {
        Container container = container(call);
        Config config = container.record().getConfig();
        boolean terminal = config.getTty();
        boolean plain = terminal || !framed;
        boolean stdin = call.flag("stdin");
        boolean stdout = call.flag("stdout");
        boolean stderr = call.flag("stderr");
        boolean streams = call.flag("stream");
        DetachKeys keys = new DetachKeys(call.query("detachKeys"));
        return new Reply.Hijacked(stream -> {
            if (!streams) {
                stream.begin(StreamFrames.contentType(call, terminal));
                replayLogs(call, container, stream, plain, stdout, stderr);
                return;
            }
            StreamFrames.Listener listener = new StreamFrames.Listener(stream, plain, stdout, stderr);
            try (ContainerAttachment attachment = container.attach(listener)) {
                stream.begin(StreamFrames.contentType(call, terminal));
                replayLogs(call, container, stream, plain, stdout, stderr);
                CompletableFuture<Void> gone = new CompletableFuture<>();
                stream.onEnd(() -> gone.complete(null));
                Thread feeder = stdin && config.getOpenStdin()
                        ? StdinForwarder.start(
                                stream, terminal ? keys : null, attachment::writeInput, attachment::closeInput, () -> {
                                    attachment.detached();
                                    gone.complete(null);
                                })
                        : null;
                try {
                    CompletableFuture.anyOf(gone, listener.finished()).get();
                } finally {
                    if (feeder != null) {
                        feeder.interrupt();
                    }
                }
            }
        });
    }

    /** Writes the existing container logs, if the client requested them. */
    private static void replayLogs(
            Call call, Container container, ResponseStream out, boolean terminal, boolean stdout, boolean stderr)
            throws IOException, InterruptedException {
        if (call.flag("logs")) {
            container
                    .log()
                    .read(
                            new LogOptions(stdout, stderr, false, -1, null, null),
                            new LogWriter(out, terminal, false, false)::lines);
        }
    }

    // ---- logs

    private Reply logs(Call call) {
        Container container = container(call);
        boolean stdout = call.flag("stdout");
        boolean stderr = call.flag("stderr");
        if (!stdout && !stderr) {
            throw new ApiException(400, "Bad parameters: you must choose at least one stream");
        }
        LogOptions options = new LogOptions(
                stdout,
                stderr,
                call.flag("follow"),
                tail(call.query("tail")),
                time(call, "since"),
                time(call, "until"));
        boolean terminal = container.record().getConfig().getTty();
        if (!container.log().isReadable()) {
            throw new ApiException(501, "configured logging driver does not support reading");
        }
        return new Reply.Streamed(200, StreamFrames.contentType(call, terminal), out -> {
            Thread reader = Thread.currentThread();
            out.onEnd(reader::interrupt);
            LogWriter writer = new LogWriter(out, terminal, call.flag("timestamps"), call.flag("details"));
            try {
                container.log().read(options, writer::lines);
            } catch (UncheckedWriteException e) {
                throw e.reason();
            } catch (IOException e) {
                byte[] text = ("Error grabbing logs: " + e.getMessage() + "\n").getBytes(StandardCharsets.UTF_8);
                out.write(StreamFrames.framed(StreamFrames.SYSTEM_ERROR, terminal, text, text.length));
            }
        });
    }

    private static long tail(String text) {
        try {
            return Math.max(-1, Long.parseLong(text));
        } catch (NumberFormatException e) {
            return -1;
        }
    }

    private static @Nullable Instant time(Call call, String name) {
        String text = call.query(name);
        return text.isEmpty() || text.equals("0") ? null : Times.of(TimeParameters.parse(name, text));
    }

    /** Signals that the client of a log stream disconnected, as opposed to a failure to read the log. */
    private static final class UncheckedWriteException extends RuntimeException {
        private final IOException reason;

        UncheckedWriteException(IOException reason) {
            super(reason);
            this.reason = reason;
        }

        IOException reason() {
            return reason;
        }
    }

    /** Writes log lines in the format that the client requested. */
    private static final class LogWriter {
        private final ResponseStream out;
        private final boolean terminal;
        private final boolean timestamps;
        private final boolean details;
        /** The streams whose last line was partial. */
        private final Set<OutputStreamKind> going = EnumSet.noneOf(OutputStreamKind.class);

        LogWriter(ResponseStream out, boolean terminal, boolean timestamps, boolean details) {
            this.out = out;
            this.terminal = terminal;
            this.timestamps = timestamps;
            this.details = details;
        }

        /** Sends a batch of lines as one chunk, because each chunk wakes both the client and the engine. */
        boolean lines(List<LogLine> lines) throws InterruptedException {
            ByteArrayOutputStream frames = new ByteArrayOutputStream();
            lines.forEach(line -> add(line, frames));
            try {
                out.write(frames.toByteArray());
            } catch (IOException e) {
                throw new UncheckedWriteException(e);
            }
            return true;
        }

        private void add(LogLine line, ByteArrayOutputStream frames) {
            String before = "";
            if (!going.contains(line.stream())) {
                before = (timestamps ? Times.formatFixedWidth(line.time()) + " " : "")
                        + (details ? StreamFrames.details(line.attributes()) + " " : "");
            }
            ByteString text = line.text();
            if (text.byteAt(text.size() - 1) == '\n') {
                going.remove(line.stream());
            } else {
                going.add(line.stream());
            }
            byte[] prefix = before.getBytes(StandardCharsets.UTF_8);
            StreamFrames.header(frames, line.stream().number(), terminal, prefix.length + text.size());
            frames.writeBytes(prefix);
            frames.writeBytes(text.toByteArray());
        }
    }
}
