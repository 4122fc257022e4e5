package io.skep.cli.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.status.StatusRoutes;
import io.skep.cli.Main;
import io.skep.cli.command.CommandContext;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class WhyCommandTest {
    private final StringWriter out = new StringWriter();
    private final StringWriter err = new StringWriter();

    @TempDir
    private Path directory;

    @Test
    void printsResponseAsText() throws Exception {
        String answer = """
                {"Name": "web", "Summary": "1 of 12 tasks run", "Findings": [{"Subjects": ["web.1", "web.2"], "More": 9,
                 "Text": "no node \\u001b[31mcan\\n take it", "Nodes": [
                   {"Names": ["oak", "elm"], "More": 0, "Reasons": ["is drained", "has no label zone"]},
                   {"Names": ["ash"], "More": 0, "Reasons": ["is down"]}],
                 "Hints": [{"Text": "let oak take tasks", "Command": "docker node update oak"}, {"Text": "start ash"}]}]}""";

        WhyCommand.print(
                StatusRoutes.WHY.response().read(JsonView.read(answer.getBytes(StandardCharsets.UTF_8))),
                new PrintWriter(out, true));

        assertThat(out.toString()).isEqualTo("""
                        web: 1 of 12 tasks run

                        web.1, web.2 and 9 more: no node \\u001b[31mcan take it
                          oak, elm  is drained; has no label zone
                          ash       is down
                          > let oak take tasks
                              docker node update oak
                          > start ash
                        """);
    }

    @Test
    void taskErrorsArePrintedWithoutRpcPrefixAndJavaClassNames() throws IOException {
        String error = "failed: rpc error: code = Unknown desc = java.io.IOException: disk full";

        WhyCommand.print(
                StatusRoutes.WHY
                        .response()
                        .read(new JsonView(Map.of(
                                "Name",
                                "web",
                                "Summary",
                                error,
                                "Findings",
                                List.of(Map.of("Subjects", List.of("web.1"), "Text", error))))),
                new PrintWriter(out, true));

        assertThat(out.toString()).isEqualTo("web: failed: disk full\n\nweb.1: failed: disk full\n");
    }

    @Test
    void reportsUnreachableDaemonWithDockerMessage() {
        Path nobody = directory.resolve("no.sock");
        CommandContext terminal = new CommandContext(
                new PrintWriter(out), new PrintWriter(err), Map.of(), InstantSource.system(), _ -> new char[0]);

        assertThat(Main.run(terminal, "why", "-H", "unix://" + nobody, "web")).isEqualTo(1);

        assertThat(err.toString())
                .startsWith("skep: ")
                .contains(nobody.toString())
                .hasLineCount(1);
    }
}
