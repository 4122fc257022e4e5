package io.skep.daemon;

import io.skep.api.ApiServer;
import io.skep.proxy.NodeProxy;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Listens for webhooks inside HAProxy's root directory, which exists while the proxy is on. Not thread-safe. */
final class WebhookSocket {
    private static final Logger LOG = LoggerFactory.getLogger(WebhookSocket.class);

    private final ApiServer server;
    private @Nullable Closeable listener;
    private boolean warned;

    WebhookSocket(ApiServer server) {
        this.server = server;
    }

    void check(@Nullable NodeProxy proxy) {
        if (proxy == null) {
            return;
        }
        try {
            if (listener != null && !Files.exists(proxy.webhookSocket())) {
                listener.close();
                listener = null;
            }
            if (listener == null && proxy.isServing()) {
                listener = server.listenForWebhooks(proxy.webhookSocket());
                warned = false;
            }
        } catch (IOException e) {
            if (!warned) {
                LOG.warn("git: failed to listen for webhooks, retrying: {}", e.getMessage());
            }
            warned = true;
        }
    }
}
