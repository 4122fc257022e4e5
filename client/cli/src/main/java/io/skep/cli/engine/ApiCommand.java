package io.skep.cli.engine;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.StackApi;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Function;
import picocli.CommandLine;
import picocli.CommandLine.Mixin;

/** The base of commands that send API requests, and succeed unless they throw. */
public abstract class ApiCommand implements Callable<Integer> {
    protected final CommandContext terminal;

    @Mixin
    private DaemonClient daemon;

    protected ApiCommand(CommandContext terminal) {
        this(terminal, new DaemonClient());
    }

    protected ApiCommand(CommandContext terminal, DaemonClient daemon) {
        this.terminal = terminal;
        this.daemon = daemon;
    }

    protected abstract void run(ApiClient api) throws IOException, InterruptedException;

    @Override
    public final Integer call() throws IOException, InterruptedException {
        run(daemon.api());
        return CommandLine.ExitCode.OK;
    }

    /** Returns a client of the same daemon for the requests of stacks. */
    protected final StackApi stackApi() {
        return new StackApi(daemon::connect);
    }

    protected final void print(String line) {
        terminal.out().println(line);
    }

    /** Prints API objects as a table, or unchanged as JSON. */
    protected final void print(
            FormatOption format, List<JsonView> objects, List<String> header, Function<JsonView, List<String>> row) {
        if (format.isJson()) {
            terminal.printJson(objects.stream().map(JsonView::fields).toList());
            return;
        }
        List<List<String>> rows = new ArrayList<>(List.of(header));
        objects.forEach(object ->
                rows.add(row.apply(object).stream().map(JsonFields::printable).toList()));
        TextTable.lines(rows).forEach(this::print);
    }
}
