package io.skep.api.engine;

import io.skep.api.http.Call;
import io.skep.api.http.DuplexStream;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.http.StreamFrames;
import io.skep.api.json.RecordJson;
import io.skep.common.EngineException;
import io.skep.engine.container.Container;
import io.skep.engine.container.Exec;
import io.skep.engine.record.ExecConfig;
import io.skep.engine.record.ExecStart;
import io.skep.operations.EngineProvider;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;

/** The endpoints of {@code docker exec}. */
public final class ExecEndpoints {
    private final EngineProvider engineProvider;

    public ExecEndpoints(EngineProvider engineProvider) {
        this.engineProvider = engineProvider;
    }

    public void addTo(Router router) {
        router.add("POST", "/containers/{id}/exec", this::create);
        router.addHijacking("POST", "/exec/{id}/start", this::start);
        router.add("POST", "/exec/{id}/resize", this::resize);
        router.add("POST", "/exec/{id}/kill", this::kill);
        router.add("GET", "/exec/{id}/json", this::inspect);
    }

    private Reply create(Call call) {
        Container container = engineProvider.containers().require(call.path("id"));
        ExecConfig config = RecordJson.read(call, ExecConfig.getDefaultInstance());
        // Validates the detach keys.
        var _ = new DetachKeys(config.getDetachKeys());
        Exec exec = engineProvider.execs().create(container, config);
        return Reply.json(201, JsonOut.object(out -> out.text("Id", exec.id())));
    }

    private Reply start(Call call) {
        Exec exec = engineProvider.execs().require(call.path("id"));
        ExecStart request = RecordJson.read(call, ExecStart.getDefaultInstance());
        int height = request.getConsoleSizeCount() == 2 ? request.getConsoleSize(0) : 0;
        int width = request.getConsoleSizeCount() == 2 ? request.getConsoleSize(1) : 0;
        if (request.getDetach()) {
            exec.start(height, width);
            return Reply.empty(200);
        }
        return new Reply.Hijacked(stream -> {
            // The process's terminal was fixed at creation; this flag only selects the stream format. A raw stream
            // omits stderr, which could not be distinguished from stdout.
            boolean plain = request.getTty();
            StreamFrames.Listener listener = new StreamFrames.Listener(
                    stream,
                    plain,
                    exec.config().getAttachStdout(),
                    exec.config().getAttachStderr() && !plain);
            AutoCloseable listening = exec.listen(listener);
            try {
                stream.begin(StreamFrames.contentType(call, plain));
                try {
                    exec.start(height, width);
                } catch (EngineException e) {
                    // The stream has already started. As in Docker, the error is sent as output, and the exit code is
                    // available through inspect.
                    byte[] text = (e.text() + "\r\n").getBytes(StandardCharsets.UTF_8);
                    stream.write(StreamFrames.framed(StreamFrames.STDOUT, plain, text, text.length));
                    return;
                }
                serve(exec, stream, listener);
            } finally {
                listening.close();
            }
        });
    }

    private static void serve(Exec exec, DuplexStream stream, StreamFrames.Listener listener) throws Exception {
        CompletableFuture<Void> gone = new CompletableFuture<>();
        stream.onEnd(() -> gone.complete(null));
        DetachKeys keys = exec.config().getTty() ? new DetachKeys(exec.config().getDetachKeys()) : null;
        Thread feeder = exec.config().getAttachStdin()
                ? StdinForwarder.start(stream, keys, exec::writeInput, exec::closeInput, () -> gone.complete(null))
                : null;
        try {
            // Clients request the exit code when the stream ends, so it must be recorded first.
            CompletableFuture.anyOf(gone, CompletableFuture.allOf(listener.finished(), exec.exit()))
                    .get();
        } finally {
            if (feeder != null) {
                feeder.interrupt();
                // An exec terminal cannot be reattached, so hang up, unless the client detached to leave the process
                // running.
                if (keys != null && !keys.detached()) {
                    exec.hangUp();
                }
            }
        }
    }

    private Reply resize(Call call) throws InterruptedException {
        Exec exec = engineProvider.execs().require(call.path("id"));
        exec.resize(ContainerEndpoints.terminalSize(call, "h"), ContainerEndpoints.terminalSize(call, "w"));
        return Reply.empty(200);
    }

    /** A Skep extension: Docker cannot signal an exec process. */
    private Reply kill(Call call) throws InterruptedException {
        engineProvider.execs().require(call.path("id")).signal(call.query("signal"));
        return Reply.empty(204);
    }

    private Reply inspect(Call call) {
        return Reply.json(RecordJson.object(
                engineProvider.execs().require(call.path("id")).inspect()));
    }
}
