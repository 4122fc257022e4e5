package io.skep.cli;

import io.skep.cli.command.CommandContext;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.time.InstantSource;
import java.util.Map;

/** The result of running {@code skep} in this process. */
record CliRun(int code, String out, String err) {
    static CliRun of(String arguments) {
        StringWriter out = new StringWriter();
        StringWriter err = new StringWriter();
        int code = Main.run(context(out, err), arguments.split(" ", -1));
        return new CliRun(code, out.toString(), err.toString());
    }

    static CommandContext context(Writer out, Writer err) {
        return new CommandContext(
                new PrintWriter(out), new PrintWriter(err), Map.of(), InstantSource.system(), _ -> new char[0]);
    }

    JsonView json() throws IOException {
        return JsonView.read(out.getBytes(StandardCharsets.UTF_8));
    }
}
