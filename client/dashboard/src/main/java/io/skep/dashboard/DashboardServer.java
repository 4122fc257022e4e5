package io.skep.dashboard;

import io.skep.dashboard.command.CommandInterpreter;
import io.skep.dashboard.stack.ComposeHandler;
import io.skep.http.EngineConnection;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;

/**
 * The dashboard's HTTP server on loopback, which serves static files, proxies the Docker API and deploys Compose files
 * through it ({@link ComposeHandler}). It only authenticates the browser ({@link BrowserAuthenticator}). The daemon
 * authorizes each request as the user who started the dashboard.
 *
 * <p>At most {@value #CONNECTIONS_MAX} connections are served at a time; further ones wait.
 */
public final class DashboardServer implements AutoCloseable {
    private static final int CONNECTIONS_MAX = 64;

    private final BrowserListener listener;
    private final BrowserAuthenticator guard;
    private final EngineConnectionPool engine;

    private DashboardServer(ServerSocket socket, EngineConnection.Dialer dialer, CommandInterpreter interpreter) {
        this.engine = new EngineConnectionPool(dialer);
        this.guard = new BrowserAuthenticator(socket.getLocalPort(), engine);
        this.listener = BrowserListener.start(socket, guard, interpreter, CONNECTIONS_MAX);
    }

    /** Listens on a loopback port; 0 selects a free one. */
    public static DashboardServer start(int port, EngineConnection.Dialer dialer, CommandInterpreter interpreter)
            throws IOException {
        ServerSocket listener = new ServerSocket(port, CONNECTIONS_MAX, InetAddress.ofLiteral("127.0.0.1"));
        return new DashboardServer(listener, dialer, interpreter);
    }

    /** Opens daemon connections in advance, to speed up the first page load. */
    public void warmUp() {
        engine.warmUp();
    }

    /** Returns a one-time login URL for the first browser that opens it, and invalidates the previous one. */
    public String newLoginUrl() {
        return "http://127.0.0.1:" + listener.port() + guard.newLoginPath();
    }

    @Override
    public void close() throws IOException {
        engine.close();
        listener.close();
    }
}
