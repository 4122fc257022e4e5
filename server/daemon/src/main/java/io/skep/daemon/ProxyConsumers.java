package io.skep.daemon;

import io.skep.engine.Engine;
import io.skep.proxy.NodeProxy;
import io.skep.task.EngineExecutor;
import io.skep.wire.ProxyConfig;
import java.time.Duration;

/** Passes the proxy's names to the containers' DNS, and its certificates to the tasks that get them as files. */
final class ProxyConsumers {
    static final Duration PERIOD = Duration.ofSeconds(1);

    private final NodeProxy proxy;
    private final Engine engine;
    private final EngineExecutor executor;
    private boolean resolving;

    ProxyConsumers(NodeProxy proxy, Engine engine, EngineExecutor executor) {
        this.proxy = proxy;
        this.engine = engine;
        this.executor = executor;
    }

    /** Does not block. */
    void check() {
        ProxyConfig config = proxy.config();
        executor.setCertificates(config);
        if (!resolving
                && config.getSettings().getEnabled()
                && engine.description().ready()) {
            engine.networks().setProxyNames(proxy::addressOf);
            resolving = true;
        }
    }
}
