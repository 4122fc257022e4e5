package io.skep.dashboard;

import io.skep.dashboard.command.CommandInterpreter;
import io.skep.dashboard.command.CommandRequests;
import java.io.IOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Accepts connections and serves each on a thread of its own. Those beyond the limit wait. */
final class BrowserListener implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(BrowserListener.class);

    private final ServerSocket listener;
    private final BrowserPolicy policy;
    private final CommandRequests commands;
    private final Semaphore permits;
    private final Set<Socket> connections = ConcurrentHashMap.newKeySet();

    private BrowserListener(
            ServerSocket listener, BrowserPolicy policy, CommandInterpreter interpreter, int connectionsMax) {
        this.listener = listener;
        this.policy = policy;
        this.commands = new CommandRequests(interpreter);
        this.permits = new Semaphore(connectionsMax);
    }

    static BrowserListener start(
            ServerSocket socket, BrowserPolicy policy, CommandInterpreter interpreter, int connectionsMax) {
        BrowserListener started = new BrowserListener(socket, policy, interpreter, connectionsMax);
        Thread.ofPlatform().name("dashboard").daemon().start(started::accept);
        return started;
    }

    int port() {
        return listener.getLocalPort();
    }

    private void accept() {
        try {
            while (true) {
                permits.acquire();
                Socket browser = listener.accept();
                browser.setTcpNoDelay(true);
                connections.add(browser);
                BrowserConnection visit = new BrowserConnection(browser, policy, commands);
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
        for (Socket visitor : connections) {
            visitor.close();
        }
    }
}
