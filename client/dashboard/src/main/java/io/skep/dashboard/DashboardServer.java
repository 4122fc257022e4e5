package io.skep.dashboard;

import io.skep.dashboard.stack.ComposeHandler;
import io.skep.http.EngineConnection;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The dashboard's HTTP server on loopback, which serves static files, proxies the Docker API and deploys Compose files
 * through it ({@link ComposeHandler}). It only authenticates the browser ({@link BrowserAuthenticator}). The daemon
 * authorizes each request as the user who started the dashboard.
 *
 * <p>At most {@value #CONNECTIONS_MAX} connections are served at a time; further ones wait.
 */
public final class DashboardServer implements AutoCloseable {
    private static final int CONNECTIONS_MAX = 64;
    private static final Logger LOG = LoggerFactory.getLogger(DashboardServer.class);

    private final ServerSocket listener;
    private final BrowserAuthenticator guard;
    private final EngineConnectionPool engine;
    private final ComposeHandler compose;
    private final Semaphore permits = new Semaphore(CONNECTIONS_MAX);
    private final Set<Socket> connections = ConcurrentHashMap.newKeySet();

    private DashboardServer(ServerSocket listener, EngineConnection.Dialer dialer) {
        this.listener = listener;
        this.guard = new BrowserAuthenticator(listener.getLocalPort());
        this.engine = new EngineConnectionPool(dialer);
        this.compose = new ComposeHandler(dialer);
    }

    /** Listens on a loopback port; 0 selects a free one. */
    public static DashboardServer start(int port, EngineConnection.Dialer dialer) throws IOException {
        ServerSocket listener = new ServerSocket(port, CONNECTIONS_MAX, InetAddress.ofLiteral("127.0.0.1"));
        DashboardServer server = new DashboardServer(listener, dialer);
        Thread.ofPlatform().name("dashboard").daemon().start(server::accept);
        return server;
    }

    /** Opens daemon connections in advance, to speed up the first page load. */
    public void warmUp() {
        engine.warmUp();
    }

    /** Returns a one-time login URL for the first browser that opens it, and invalidates the previous one. */
    public String newLoginUrl() {
        return "http://127.0.0.1:" + listener.getLocalPort() + guard.newLoginPath();
    }

    private void accept() {
        try {
            while (true) {
                permits.acquire();
                Socket browser = listener.accept();
                browser.setTcpNoDelay(true);
                connections.add(browser);
                BrowserConnection visit = new BrowserConnection(browser, guard, engine, compose);
                Thread.ofVirtual().name("dashboard-visit").start(() -> {
                    try {
                        visit.run();
                    } finally {
                        connections.remove(browser);
                        permits.release();
                    }
                });
            }
        } catch (IOException e) {
            LOG.debug("dashboard: stopped accepting connections: {}", e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
        engine.close();
        for (Socket visitor : connections) {
            visitor.close();
        }
    }
}
