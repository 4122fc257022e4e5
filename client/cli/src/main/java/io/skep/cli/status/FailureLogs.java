package io.skep.cli.status;

import io.skep.cli.command.LogText;
import io.skep.common.ControlCharacters;
import io.skep.common.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.io.PrintWriter;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The first and the last failure of a crash loop with their last log lines, for {@code skep why}. */
final class FailureLogs {
    private FailureLogs() {}

    /** Adds the failures to the explanation of a service or task. An older manager has none. */
    static JsonView addTo(JsonView explanation, ApiClient api) throws IOException {
        if (explanation.text("Kind").equals("node")) {
            return explanation;
        }
        Map<String, @Nullable Object> fields = new LinkedHashMap<>(explanation.fields());
        fields.putAll(api.find("/skep/failures/" + ApiRequest.encode(explanation.text("ID")))
                .fields());
        return new JsonView(fields);
    }

    static void print(JsonView explanation, PrintWriter out) {
        List<JsonView> failures = explanation.list("Failures");
        for (int i = 0; i < failures.size(); i++) {
            JsonView failure = failures.get(i);
            out.println();
            out.println(ControlCharacters.escape(
                    (i < failures.size() - 1 ? "First" : "Last") + " failure of " + failure.text("Name")
                            + " at " + Instant.parse(failure.text("Time")).truncatedTo(ChronoUnit.SECONDS)
                            + (failure.has("Node") ? " on " + failure.text("Node") : "") + ": " + failure.text("Reason")
                            + " (skep logs " + failure.text("TaskID") + ")"));
            failure.strings("Lines").forEach(line -> out.println("  | " + LogText.printable(line, false)));
        }
        explanation.strings("Warnings").forEach(warning -> out.println("Warning: " + warning));
    }
}
