package io.skep.dashboard;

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
 * The dashboard's HTTP server on loopback, which serves static files and proxies the Docker API. It has no cluster
 * logic and only authenticates the browser ({@link Guard}). The daemon authorizes each request as the user who started
 * the dashboard.
 *
 * <p>At most {@value #VISITS_MAX} connections are served at a time; further ones wait.
 */
public final class DashboardServer implements AutoCloseable {
    private static final int VISITS_MAX = 64;
    private static final Logger LOG = LoggerFactory.getLogger(DashboardServer.class);

    private final ServerSocket listener;
    private final Guard guard;
    private final EngineCalls engine;
    private final Semaphore places = new Semaphore(VISITS_MAX);
    private final Set<Socket> visitors = ConcurrentHashMap.newKeySet();

    private DashboardServer(ServerSocket listener, EngineLine.Dialer dialer) {
        this.listener = listener;
        this.guard = new Guard(listener.getLocalPort());
        this.engine = new EngineCalls(dialer);
    }

    /** Opens a port of this machine, any free one for 0. */
    public static DashboardServer start(int port, EngineLine.Dialer dialer) throws IOException {
        ServerSocket listener = new ServerSocket(port, VISITS_MAX, InetAddress.ofLiteral("127.0.0.1"));
        DashboardServer server = new DashboardServer(listener, dialer);
        Thread.ofPlatform().name("dashboard").daemon().start(server::accept);
        return server;
    }

    /** Makes connections to the engine for the first look. Each of them costs a moment. */
    public void prepare() {
        engine.prepare();
    }

    /** Returns an address that opens the page once, in the browser that comes first; the one before no longer does. */
    public String newAddress() {
        return "http://127.0.0.1:" + listener.getLocalPort() + guard.newEntrance();
    }

    private void accept() {
        try {
            while (true) {
                places.acquire();
                Socket browser = listener.accept();
                browser.setTcpNoDelay(true);
                visitors.add(browser);
                Visit visit = new Visit(browser, guard, engine);
                Thread.ofVirtual().name("dashboard-visit").start(() -> {
                    try {
                        visit.run();
                    } finally {
                        visitors.remove(browser);
                        places.release();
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
        for (Socket visitor : visitors) {
            visitor.close();
        }
    }
}
