package io.skep.api.engine;

import com.google.protobuf.ByteString;
import io.skep.api.http.Call;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.ResponseOutputStream;
import io.skep.api.http.Router;
import io.skep.engine.container.Container;
import io.skep.engine.container.ContainerFiles;
import io.skep.engine.container.ContainerFiles.PathStat;
import io.skep.operations.EngineProvider;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Base64;
import java.util.Map;

/** Container file system endpoints: {@code docker cp}, {@code docker diff} and {@code docker export}. */
public final class ContainerFileEndpoints {
    private static final String STAT_HEADER = "X-Docker-Container-Path-Stat";
    private static final String TAR = "application/x-tar";

    private final EngineProvider engineProvider;

    public ContainerFileEndpoints(EngineProvider engineProvider) {
        this.engineProvider = engineProvider;
    }

    public void addTo(Router router) {
        router.add("HEAD", "/containers/{id}/archive", this::stat);
        router.add("GET", "/containers/{id}/archive", this::read);
        router.addStreamed("PUT", "/containers/{id}/archive", this::write);
        router.add("GET", "/containers/{id}/changes", this::changes);
        router.add("GET", "/containers/{id}/export", this::export);
    }

    private Container container(Call call) {
        return engineProvider.containers().require(call.path("id"));
    }

    private Reply stat(Call call) {
        PathStat stat = container(call).files().stat(call.query("path"));
        return new Reply.Buffered(200, "", ByteString.EMPTY, header(stat));
    }

    private static Map<String, String> header(PathStat stat) {
        byte[] json = JsonOut.object(out -> {
            out.text("name", stat.name());
            out.number("size", stat.sizeBytes());
            out.number("mode", stat.mode());
            out.text("mtime", stat.modified().toString());
            out.text("linkTarget", stat.linkTarget());
        });
        return Map.of(STAT_HEADER, Base64.getEncoder().encodeToString(json));
    }

    private Reply read(Call call) {
        ContainerFiles files = container(call).files();
        String path = call.query("path");
        PathStat stat = files.stat(path);
        return new Reply.Streamed(
                200,
                TAR,
                header(stat),
                out -> files.read(path, (now, source) -> {
                    try (OutputStream pieces = ResponseOutputStream.buffered(out)) {
                        source.writeTo(pieces);
                    }
                }));
    }

    private Reply write(Call call) throws IOException {
        ContainerFiles files = container(call).files();
        try (InputStream archive = call.input()) {
            files.write(call.query("path"), archive, call.flag("noOverwriteDirNonDir"), call.flag("copyUIDGID"));
        }
        return Reply.empty(200);
    }

    private Reply changes(Call call) {
        // Written directly rather than through RecordJson, because there may be very many changes.
        return Reply.json(JsonOut.array(container(call).files().changes(), (out, change) -> {
            out.text("Path", change.getPath());
            out.number("Kind", change.getKind());
        }));
    }

    private Reply export(Call call) {
        ContainerFiles files = container(call).files();
        return new Reply.Streamed(200, "application/octet-stream", out -> {
            try (OutputStream pieces = ResponseOutputStream.buffered(out)) {
                files.export(pieces);
            }
        });
    }
}
