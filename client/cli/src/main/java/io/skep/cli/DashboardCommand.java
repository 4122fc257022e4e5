package io.skep.cli;

import io.skep.dashboard.DashboardServer;
import java.io.IOException;
import java.io.InputStream;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep dashboard}: the cluster as a page. */
@Command(
        name = "dashboard",
        description = {
            "Shows and steers the cluster in a browser on this machine, until it is ended with Ctrl-C.",
            "The page sees and does what you may with the docker command: it uses the same connection."
        },
        mixinStandardHelpOptions = true)
final class DashboardCommand implements Callable<Integer> {
    private static final int PORT_MAX = 65535;

    private final Terminal terminal;
    private final InputStream keyboard;

    @Mixin
    private EngineApi engine = new EngineApi();

    @Option(
            names = {"-p", "--port"},
            paramLabel = "PORT",
            defaultValue = "0",
            description = "Port of this machine to listen on, for its own users only. Default: any free one.")
    private int port;

    DashboardCommand(Terminal terminal, InputStream keyboard) {
        this.terminal = terminal;
        this.keyboard = keyboard;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (port < 0 || port > PORT_MAX) {
            throw new EngineApi.RefusedException(
                    "--port is a number from 1 to " + PORT_MAX + ", or 0 for any free one");
        }
        // What is wrong with the way to the engine is better said here than in a browser.
        engine.get("/version");
        try (DashboardServer server = start()) {
            terminal.out().println(server.newAddress());
            server.prepare();
            terminal.out()
                    .println("Open this address in a browser on this machine. It works once: Enter prints another,"
                            + " Ctrl-C ends the page.");
            for (int key = keyboard.read(); key >= 0; key = keyboard.read()) {
                if (key == '\n') {
                    terminal.out().println(server.newAddress());
                }
            }
            // Nobody sits there, as in a service: it goes on until the process is ended.
            new CountDownLatch(1).await();
        }
        return 0;
    }

    private DashboardServer start() throws IOException {
        try {
            return DashboardServer.start(port, engine::line);
        } catch (java.net.BindException e) {
            throw new EngineApi.RefusedException("port " + port + " of this machine cannot be had (" + e.getMessage()
                    + "): choose another with --port, or leave it out");
        }
    }
}
