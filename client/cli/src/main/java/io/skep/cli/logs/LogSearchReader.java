package io.skep.cli.logs;

import io.skep.apitypes.log.LogRoutes;
import io.skep.apitypes.log.LogSearchEntry;
import io.skep.apitypes.log.LogSearchQuery;
import io.skep.cli.command.CommandContext;
import io.skep.common.json.JsonView;
import io.skep.common.text.ControlCharacters;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.EngineConnection;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** Reads the response of one log search. Closing it from another thread ends the reading. */
final class LogSearchReader implements AutoCloseable {
    private static final String DISCONNECTED =
            "lost the connection to the manager while reading logs; run the command again";

    private final ApiClient api;
    private final CommandContext raw;
    private final LogPrinter printer;
    private final EngineConnection connection;
    private boolean lacksNode;

    LogSearchReader(ApiClient api, CommandContext raw, LogPrinter printer) throws IOException {
        this.api = api;
        this.raw = raw;
        this.printer = printer;
        this.connection = api.takeConnection();
    }

    /** Prints the warnings, and passes on each log line with its JSON text. */
    void read(List<String> names, LogSearchQuery query, BiConsumer<LogSearchEntry, String> lines) throws IOException {
        ApiRequest request =
                ApiRequest.of(LogRoutes.SEARCH.at(String.join(",", names)).withQuery(query));
        boolean complete = false;
        try {
            BufferedReader body = new BufferedReader(
                    new InputStreamReader(api.stream(connection, request).bodyStream(), StandardCharsets.UTF_8));
            for (String line = readLine(body); line != null; line = readLine(body)) {
                LogSearchEntry entry =
                        LogRoutes.SEARCH.response().read(JsonView.read(line.getBytes(StandardCharsets.UTF_8)));
                if (!entry.warning().isEmpty()) {
                    printer.endLine();
                    raw.err().println("Warning: " + ControlCharacters.escape(entry.warning()));
                } else if (entry.text() == null) {
                    printer.align(Objects.requireNonNullElse(entry.sources(), List.of()));
                    complete |= entry.caughtUp();
                    lacksNode |= entry.incomplete();
                } else {
                    lines.accept(entry, line);
                }
                // This flushes, and notices a reader that has quit, such as head.
                if (raw.out().checkError()) {
                    return;
                }
            }
        } finally {
            printer.endLine();
        }
        if (!complete || (query.follow() && query.until().isEmpty())) {
            throw new IOException(DISCONNECTED);
        }
    }

    /** Fails if the lines that were read lack those of a node. */
    void requireAllNodes() throws IOException {
        if (lacksNode) {
            throw new IOException("these logs are incomplete; run the command again when all nodes are up");
        }
    }

    private static @Nullable String readLine(BufferedReader body) throws IOException {
        try {
            return body.readLine();
        } catch (IOException e) {
            throw new IOException(DISCONNECTED, e);
        }
    }

    @Override
    public void close() {
        connection.close();
    }
}
