package io.skep.cli.engine;

import io.skep.http.ApiExchange;
import io.skep.http.ApiRequest;
import io.skep.http.EngineConnection;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;

/** Prints the response of a log endpoint as it arrives, whatever its size. */
public final class LogStream {
    private static final int STDOUT = 1;

    private LogStream() {}

    /** Prints the logs at an API path, or fails with the daemon's error. */
    public static void print(DaemonClient daemon, String path, PrintWriter out, PrintWriter err) throws IOException {
        try (EngineConnection connection = daemon.connect()) {
            ApiExchange exchange = daemon.api().stream(connection, ApiRequest.get(path));
            if (exchange.head().headers().get("Content-Type", "").endsWith("multiplexed-stream")) {
                printFrames(new DataInputStream(exchange.bodyStream()), out, err);
            } else {
                new InputStreamReader(exchange.bodyStream(), StandardCharsets.UTF_8).transferTo(out);
            }
            out.flush();
        }
    }

    /** Demultiplexes a log stream. A frame header has the stream number, three unused bytes and the payload length. */
    private static void printFrames(DataInputStream body, PrintWriter out, PrintWriter err) throws IOException {
        for (int stream = body.read(); stream >= 0; stream = body.read()) {
            body.skipNBytes(3);
            PrintWriter target = stream == STDOUT ? out : err;
            target.print(new String(body.readNBytes(body.readInt()), StandardCharsets.UTF_8));
            target.flush();
        }
    }
}
