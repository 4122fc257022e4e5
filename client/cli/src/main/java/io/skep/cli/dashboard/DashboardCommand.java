package io.skep.cli.dashboard;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.dashboard.DashboardServer;
import io.skep.dashboard.command.CommandInterpreter;
import java.io.IOException;
import java.io.InputStream;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep dashboard}: serves the web dashboard. */
@Command(
        name = "dashboard",
        description = {
            "Serve the web dashboard on localhost until you press Ctrl-C.",
            "The dashboard uses the same connection and permissions as the docker CLI.",
            "The subcommands manage the dashboard that the managers serve at a lasting address."
        },
        footer = "skep dashboard --port 8080",
        mixinStandardHelpOptions = true)
public final class DashboardCommand implements Callable<Integer> {

    private static final int PORT_MAX = 65535;

    private final CommandContext terminal;
    private final InputStream keyboard;
    private final CommandInterpreter interpreter;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Option(
            names = {"-p", "--port"},
            paramLabel = "PORT",
            defaultValue = "0",
            description = "Port to listen on, on localhost only (default: any free port)")
    private int port;

    private DashboardCommand(CommandContext terminal, InputStream keyboard, CommandInterpreter interpreter) {
        this.terminal = terminal;
        this.keyboard = keyboard;
        this.interpreter = interpreter;
    }

    public static CommandLine commandLine(
            CommandContext terminal, InputStream keyboard, CommandInterpreter interpreter) {
        return new CommandLine(new DashboardCommand(terminal, keyboard, interpreter))
                .addSubcommand(new DashboardUpCommand(terminal))
                .addSubcommand(new DashboardDownCommand(terminal))
                .addSubcommand(new DashboardListCommand(terminal))
                .addSubcommand(new DashboardRevokeCommand(terminal));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (port < 0 || port > PORT_MAX) {
            throw new IOException(
                    "invalid --port " + port + ": expected 1 to " + PORT_MAX + ", or 0 for any free port");
        }
        // Report connection errors in the terminal rather than in the browser.
        daemon.api().get("/version");
        try (DashboardServer server = start()) {
            terminal.out().println(server.newLoginUrl());
            server.warmUp();
            terminal.out()
                    .println("Open this URL in a browser on this host. It works once: press Enter for a new one,"
                            + " or Ctrl-C to stop the dashboard.");
            for (int key = keyboard.read(); key >= 0; key = keyboard.read()) {
                if (key == '\n') {
                    terminal.out().println(server.newLoginUrl());
                }
            }
            // Standard input is closed, as in a systemd service: run until the process is stopped.
            new CountDownLatch(1).await();
        }
        return 0;
    }

    private DashboardServer start() throws IOException {
        try {
            return DashboardServer.start(port, daemon::connect, interpreter);
        } catch (java.net.BindException e) {
            throw new IOException("failed to listen on port " + port + ": " + e.getMessage()
                    + "; choose another with --port, or omit it");
        }
    }
}
